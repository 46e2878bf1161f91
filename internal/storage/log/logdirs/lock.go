package logdirs

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// Locked is a set of log directories that are locked, but not yet loaded or formatted. A node holds
// them while it determines whether it may use them. The caller must call either Close, or Open and
// later Dirs.Close.
type Locked struct {
	d *Dirs // nil after Open or Close
}

// Lock locks the log directories that exist, and checks that they belong to this node. It writes
// only their lock files. If a disk is full, it also deletes the ballast file to free space; see
// [Options.Ballast]. A directory that cannot be read goes offline.
//
// Lock returns ErrLocked if another process uses a directory, and ErrInconsistent if a directory
// belongs to another cluster or node. If all directories fail, it returns the last one's error.
func Lock(o Options) (*Locked, error) {
	o.setDefaults()
	d := newDirs(o)
	if err := d.lockDirs(); err != nil {
		d.unlock()
		return nil, err
	}
	for _, dir := range d.dirs {
		if dir.lock != nil && dir.offline() == nil {
			// If the disk is full, free space now. The metadata log is written before Open is
			// called.
			d.dropBallast(dir)
		}
	}
	return &Locked{d}, nil
}

// Dirs lists all directories, also offline ones. The id is zero if a directory was not formatted
// when it was locked. Open and Close must not have been called.
func (l *Locked) Dirs() []Dir { return l.d.Dirs() }

// Close unlocks the directories. After Open it does nothing.
func (l *Locked) Close() error {
	if l.d != nil {
		l.d.unlock()
		l.d = nil
	}
	return nil
}

func (d *Dirs) lockDirs() error {
	for _, path := range d.o.Paths {
		if slices.ContainsFunc(d.dirs, func(o *logDir) bool { return samePath(o.path, path) }) {
			return fmt.Errorf("%w: log.dirs names %s twice", logfile.ErrInconsistent, path)
		}
		dir := &logDir{path: path, fs: d.fs, written: noneWritten}
		d.dirs = append(d.dirs, dir)
		if reason := d.o.LeaveOffline[path]; reason != nil {
			d.leaveOffline(dir, reason)
		}
	}
	return d.takeDirs(d.hasMetadataLog)
}

func (d *Dirs) hasMetadataLog(dir *logDir) bool {
	return d.o.MetadataDir != "" && samePath(dir.path, d.o.MetadataDir)
}

func samePath(a, b string) bool { return filepath.Clean(a) == filepath.Clean(b) }

// takeDirs locks the directories that are not locked yet, and reads their meta.properties.
//
// A missing directory is created only if the create callback returns true. Directories should not
// be created while the node may still refuse to start. A new, empty directory would be in the way
// when the operator puts the missing one back.
func (d *Dirs) takeDirs(create func(*logDir) bool) error {
	for _, dir := range d.dirs {
		if dir.offline() != nil {
			continue
		}
		if _, err := d.fs.Stat(dir.path); logio.IsNotExist(err) && !create(dir) {
			continue
		}
		err := d.takeDir(dir)
		if errors.Is(err, ErrLocked) || errors.Is(err, logfile.ErrInconsistent) {
			return err
		}
		if logio.IsShortage(err) {
			return logio.AsRetriable(err)
		}
		if err != nil {
			d.leaveOffline(dir, err)
		}
	}
	if err := d.anyOnline(); err != nil {
		return err
	}
	return d.agreeOnClusterID()
}

// leaveOffline takes a directory offline before its logs are loaded.
func (d *Dirs) leaveOffline(dir *logDir, cause error) {
	d.slog.Error("log directory is offline", "dir", dir.path, "error", cause)
	err := fmt.Errorf("%w: %s: %w", log.ErrDirOffline, dir.path, cause)
	dir.err.Store(&err)
}

// takeDir locks one directory unless it is locked, and reads its meta.properties.
func (d *Dirs) takeDir(dir *logDir) error {
	if dir.lock == nil {
		if err := d.lockDir(dir); err != nil {
			return err
		}
	}
	m, err := logfile.ReadMetaProperties(d.fs, dir.path)
	if err != nil || m == nil {
		dir.meta = nil
		return err
	}
	path := logfile.MetaPropertiesPath(dir.path)
	if err := m.CheckEngine(path, d.o.ZooKeeper); err != nil {
		return err
	}
	if m.NodeID >= 0 && m.NodeID != d.o.NodeID {
		return fmt.Errorf("%w: %s belongs to node %d, but this is node %d; set node.id=%d, or use another log.dirs",
			logfile.ErrInconsistent, path, m.NodeID, d.o.NodeID, m.NodeID)
	}
	dir.meta, dir.id = m, m.DirectoryID
	return nil
}

func (d *Dirs) lockDir(dir *logDir) error {
	if err := vfs.MakeDir(d.fs, dir.path); err != nil {
		return err
	}
	path := filepath.Join(dir.path, logfile.LockFile)
	owner := vfs.ReadOwner(d.fs, path)
	lock, err := d.fs.Lock(path)
	var locked *vfs.LockedError
	if errors.As(err, &locked) {
		return fmt.Errorf("%w: %s: %w; stop that process, or use another log.dirs", ErrLocked, dir.path, err)
	}
	if err != nil {
		return err
	}
	dir.lock = lock
	dir.fs, dir.late = logio.NewLateSync(d.fs, dir.path)
	dir.readBoot(owner, d.fs.BootID())
	return nil
}

func (d *Dirs) unlock() {
	for _, dir := range d.dirs {
		if dir.lock != nil {
			_ = dir.late.Close()
			_ = dir.lock.Close()
		}
	}
}

// anyOnline returns nil if any directory is online, and otherwise the last directory's error.
func (d *Dirs) anyOnline() error {
	var err error
	for _, dir := range d.dirs {
		e := dir.offline()
		if e == nil {
			return nil
		}
		err = e
	}
	if err == nil {
		err = fmt.Errorf("%w: log.dirs is empty", log.ErrDirOffline)
	}
	return err
}

// agreeOnClusterID sets d.clusterID from the configuration or from meta.properties, and checks that
// all directories agree. The id stays empty if neither has one.
func (d *Dirs) agreeOnClusterID() error {
	d.clusterID = d.o.ClusterID
	from := "the configuration"
	for _, dir := range d.dirs {
		if dir.meta == nil || dir.meta.ClusterID == "" {
			continue
		}
		if d.clusterID == "" {
			d.clusterID, from = dir.meta.ClusterID, dir.path
		}
		if dir.meta.ClusterID != d.clusterID {
			return fmt.Errorf("%w: %s belongs to cluster %s, but %s says %s; mount the right disk, or use another log.dirs",
				logfile.ErrInconsistent, dir.path, dir.meta.ClusterID, from, d.clusterID)
		}
	}
	return nil
}
