package membership

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"gregor/internal/base/vfs"
	"gregor/internal/config"
	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"
	"gregor/internal/storage/log/logfile"
)

// Disks describes the directories of a node: the entries of log.dirs in order, followed by
// metadata.log.dir if it is separate.
type Disks []Directory

// Directory describes the content of one directory. A directory that does not exist is described as
// empty.
type Directory struct {
	Path        string
	ForLogs     bool  // the directory is in log.dirs, and the node is a broker
	ForMetadata bool  // the settings put the metadata log here
	Err         error // why the directory is unreadable; if set, the fields below are empty

	Meta *logfile.MetaProperties // nil if meta.properties is missing
	// State is the content of gregor-node.json, or nil if that file is missing or damaged.
	State    *NodeState
	StateErr error

	// Topics are the sorted names of the topics with a partition in this directory. Partitions that
	// are deleted or set aside do not count.
	Topics      []string
	MetadataLog metalog.Summary

	CleanStop      bool  // the directory has the clean shutdown marker
	CleanStopEpoch int64 // the broker epoch in the clean shutdown marker; 0 or less if absent
	LockedBy       int   // the process id in the lock file, or 0
	ConfirmedNew   bool  // the operator has created logfile.NewDiskFile
}

// SurveyDisks reads the directories of a node. It takes no lock, and creates and changes nothing.
func SurveyDisks(fsys vfs.FS, v *config.Values) Disks {
	var disks Disks
	for i, path := range v.Directories() {
		d := Directory{
			Path:        path,
			ForLogs:     v.Roles().Broker && i < len(v.LogDirs()),
			ForMetadata: !v.OnZooKeeper() && filepath.Clean(path) == filepath.Clean(v.MetadataDir()),
		}
		disks = append(disks, d.with(fsys, (*Directory).readFiles))
	}
	if v.OnZooKeeper() {
		return disks
	}
	seen := disks.state().Seen
	for i, d := range disks {
		disks[i] = d.with(fsys, func(d *Directory, fsys vfs.FS) error { return d.readMetadataLog(fsys, seen) })
	}
	return disks
}

// changed returns a log directory whose meta.properties has changed since SurveyDisks read it, or
// "".
//
// The metadata directory is a special case, because this node may have formatted it meanwhile. It
// counts as changed only if its directory id is not metadataID.
func (disks Disks) changed(fsys vfs.FS, metadataID [16]byte) string {
	for _, d := range disks {
		if !d.ForLogs || d.Err != nil {
			continue
		}
		now, err := logfile.ReadMetaProperties(fsys, d.Path)
		switch {
		case err != nil: // An unreadable directory goes offline later, when the logs are opened.
		case d.ForMetadata:
			if now == nil || now.DirectoryID != metadataID {
				return d.Path
			}
		case (now == nil) != (d.Meta == nil), now != nil && *now != *d.Meta:
			return d.Path
		}
	}
	return ""
}

// with calls read() to fill in a copy of d, and returns the copy. If the call fails, the result has
// Err set, and contains nothing that was read from the directory.
func (d Directory) with(fsys vfs.FS, read func(*Directory, vfs.FS) error) Directory {
	if d.Err != nil {
		return d
	}
	if err := read(&d, fsys); err != nil {
		return Directory{Path: d.Path, ForLogs: d.ForLogs, ForMetadata: d.ForMetadata, Err: err}
	}
	return d
}

func (d *Directory) readFiles(fsys vfs.FS) (err error) {
	if d.Meta, err = logfile.ReadMetaProperties(fsys, d.Path); err != nil {
		return err
	}
	entries, err := fsys.ReadDir(d.Path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	d.State, d.StateErr = ReadNodeState(fsys, d.Path)
	d.Topics = topicsIn(fsys, d.Path, entries)
	d.LockedBy = vfs.ReadOwner(fsys, logfile.LockPath(d.Path)).PID
	d.ConfirmedNew = slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() == logfile.NewDiskFile })
	d.CleanStopEpoch, d.CleanStop, err = logfile.ReadCleanShutdown(fsys, d.Path)
	return err
}

func (d *Directory) readMetadataLog(fsys vfs.FS, seen journal.Mark) (err error) {
	d.MetadataLog, err = metalog.Inspect(fsys, d.Path, seen)
	return err
}

// topicsIn returns the topics that have a partition in dir.
//
// An unrelated subdirectory may be named like a partition. So the result is nil unless at least one
// subdirectory with a partition's name meets one of these conditions:
//   - It contains a segment or partition.metadata.
//   - It is unreadable.
//   - It is empty, as a partition can be after a power failure.
func topicsIn(fsys vfs.FS, dir string, entries []fs.DirEntry) (topics []string) {
	isPartition := false
	for _, e := range entries {
		topic, _, ok := logfile.ParsePartitionDirName(e.Name())
		if !ok || e.Type().IsRegular() || e.Name() == metalog.TopicDir {
			continue
		}
		topics = append(topics, topic)
		if !isPartition {
			files, err := fsys.ReadDir(filepath.Join(dir, e.Name()))
			isPartition = err != nil || len(files) == 0 || slices.ContainsFunc(files, func(f fs.DirEntry) bool {
				return strings.HasSuffix(f.Name(), ".log") || f.Name() == "partition.metadata"
			})
		}
	}
	if !isPartition {
		return nil
	}
	slices.Sort(topics)
	return slices.Compact(topics)
}

// first returns the first directory that satisfies the predicate, or nil.
func (disks Disks) first(holds func(d *Directory) bool) *Directory {
	for i := range disks {
		if holds(&disks[i]) {
			return &disks[i]
		}
	}
	return nil
}

// state returns the content of the newest gregor-node.json in any of the directories, or an empty
// state if there is none. The caller must not modify it.
func (disks Disks) state() *NodeState {
	newest := &NodeState{Sequence: -1}
	for _, d := range disks {
		if d.State != nil && d.State.Sequence > newest.Sequence {
			newest = d.State
		}
	}
	return newest
}

// withPast returns a directory with evidence that the node has run in a cluster before, such as
// partitions or metadata. It returns nil if there is none.
func (disks Disks) withPast() *Directory {
	if d := disks.first(func(d *Directory) bool { return len(d.Topics) > 0 }); d != nil {
		return d
	}
	return disks.first(func(d *Directory) bool { return d.hasMetadata() || d.State != nil && d.State.hasPast() })
}

// hasMetadata reports whether the directory has a metadata log with records.
func (d *Directory) hasMetadata() bool { return d.MetadataLog.EndOffset > 0 || d.MetadataLog.Damaged }

// id returns the id that the directory has, or had before its meta.properties was deleted.
func (d *Directory) id() ID {
	switch {
	case d.Meta != nil && d.Meta.DirectoryID != ID{}:
		return d.Meta.DirectoryID
	case d.State != nil:
		return d.State.DirectoryID
	}
	return ID{}
}

// isEmpty reports whether no node has used the directory.
func (d *Directory) isEmpty() bool {
	return d.Err == nil && d.Meta == nil && d.State == nil && len(d.Topics) == 0 && !d.hasMetadata()
}
