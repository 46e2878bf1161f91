package log

import (
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"time"

	"gregor/internal/base/vfs"
)

// OpenDirs is LockDirs and then Open, for a caller that has nothing to find out between the two.
func OpenDirs(o DirsOptions) (*Dirs, error) {
	locked, err := LockDirs(o)
	if err != nil {
		return nil, err
	}
	return locked.Open(OpenOptions{})
}

// OpenOptions are what the caller has found out since it locked the directories.
type OpenOptions struct {
	// ClusterID replaces DirsOptions.ClusterID unless it is empty.
	ClusterID string
	// DirectoryIDs are the ids, by path, for directories without a meta.properties. Other such directories get new ids.
	DirectoryIDs map[string][16]byte
	// Unclean says that the last stop does not count as clean, whatever the markers say, and that the logs are not intact.
	Unclean bool
	// DirMissing says that the node had a log directory at an earlier start that it does not have now. It implies Unclean.
	// See Dirs.DirMayBeMissing.
	DirMissing bool
}

// Open creates and formats new directories, and loads all logs in parallel. A directory that fails goes offline, as long as
// another one works. For a log that cannot be opened see Dirs.Broken. Nothing is deleted from a loaded log, and it is not
// compacted, until the caller gives it its topic's settings with Log.SetConfig.
//
// The errors are those of LockDirs. After an error the directories are unlocked.
func (l *LockedDirs) Open(o OpenOptions) (*Dirs, error) {
	d := l.d
	if d == nil {
		return nil, fmt.Errorf("%w: the directories are no longer locked", ErrClosed)
	}
	l.d = nil
	if err := d.prepareDirs(o); err != nil {
		d.unlock()
		return nil, err
	}
	d.background.start(d)
	if err := d.loadDirs(); err != nil {
		d.background.stop()
		d.unlock()
		return nil, err
	}
	d.judgeLastRun(o.Unclean || o.DirMissing)
	d.stopWatchdogs = d.startWatchdogs()
	d.background.begin()
	d.recheckDamage(slices.Collect(d.All())...)
	return d, nil
}

func newDirs(o DirsOptions) *Dirs {
	d := &Dirs{o: o, fs: o.FS, slog: o.Logger, logs: map[partitionKey]placed{}, broken: map[partitionKey]brokenLog{},
		futures: map[partitionKey]placed{}, making: map[partitionKey]*logDir{}, loadConfig: o.Config.Provisional()}
	d.planned = map[partitionKey]*logDir{}
	d.notOpen.copies = map[partitionKey][]brokenLog{}
	d.notOpen.missing = map[partitionKey]brokenLog{}
	d.notOpen.strays = map[strayKey][]strayLog{}
	d.brokerEpoch.Store(-1)
	d.refusals.Lasts = refusalLasts
	d.files.limit = o.MaxOpenFiles
	return d
}

func (o *DirsOptions) setDefaults() {
	set := func(v *time.Duration, d time.Duration) {
		if *v <= 0 {
			*v = d
		}
	}
	set(&o.ProducerCheckInterval, 10*time.Minute)
	set(&o.RetentionCheckInterval, 5*time.Minute)
	set(&o.InitialTaskDelay, 30*time.Second)
	set(&o.CheckpointInterval, time.Minute)
	set(&o.StartCheckpointInterval, time.Minute)
	set(&o.HighWatermarkInterval, 5*time.Second)
	set(&o.FlushCheckInterval, time.Second)
	if o.Config == nil {
		o.Config = DefaultConfig()
	}
	if o.Clock == nil {
		o.Clock = time.Now
	}
	if o.FS == nil {
		o.FS = vfs.OS{}
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.MaxOpenFiles <= 0 {
		o.MaxOpenFiles = maxOpenFiles()
	}
	if o.RecoveryThreads <= 0 {
		o.RecoveryThreads = 2
	}
	if o.Stepped {
		o.RecoveryThreads = 1
	}
}

// prepareDirs formats new directories, and removes the markers of a clean shutdown. It writes nothing before it knows that all
// directories are unused and belong to this node.
func (d *Dirs) prepareDirs(o OpenOptions) error {
	if o.ClusterID != "" {
		d.o.ClusterID = o.ClusterID
	}
	if err := d.takeDirs(func(*logDir) bool { return true }); err != nil {
		return err
	}
	if d.clusterID == "" {
		var id [16]byte
		newID(&id)
		d.clusterID = formatID(id)
	}
	for _, dir := range d.dirs {
		if dir.offline() != nil {
			continue
		}
		err := d.prepareDir(dir, o)
		if retriable(err) != nil {
			return fmt.Errorf("preparing log directory %s: %w", dir.path, retriable(err))
		}
		if err != nil {
			d.leaveOffline(dir, err)
		}
	}
	return d.anyOnline()
}

// prepareDir writes the files that a directory lacks, and removes its marker of a clean shutdown.
func (d *Dirs) prepareDir(dir *logDir, o OpenOptions) error {
	d.dropBallast(dir)
	dir.lastRun = dir.lastRunFile.resume(d.fs, dir.path)
	if o.Unclean || o.DirMissing || !dir.boot || dir.pagesLost { // the next start may not learn of these, see noteChanged
		dir.lastRunFile.setSince(-1)
	}
	if err := d.format(dir, o.DirectoryIDs); err != nil {
		return err
	}
	dir.isNew = !exists(d.fs, filepath.Join(dir.path, recoveryPointCheckpointFile))
	if err := d.adoptNewDir(dir); err != nil {
		return err
	}
	if err := d.findMissingDir(dir, o.DirMissing); err != nil {
		return err
	}
	dir.unconfirmed = exists(d.fs, filepath.Join(dir.path, unconfirmedFile))
	cleaner := filepath.Join(dir.path, cleanerCheckpointFile)
	if !exists(d.fs, cleaner) {
		if err := vfs.WriteFile(d.fs, cleaner, nil, vfs.Unsynced); err != nil {
			return err
		}
	}
	marker, found, err := readCleanShutdown(d.fs, dir.path)
	dir.clean, dir.stopEpoch = found, marker.BrokerEpoch
	if err != nil {
		return err
	}
	if err := d.takeSegmentLists(dir); err != nil || !dir.clean {
		return err
	}
	return removeCleanShutdown(d.fs, dir.path)
}

// format writes meta.properties unless it is complete.
func (d *Dirs) format(dir *logDir, ids map[string][16]byte) error {
	for path, id := range ids {
		if dir.id == [16]byte{} && samePath(path, dir.path) {
			dir.id = id
		}
	}
	if dir.id == [16]byte{} {
		newID(&dir.id)
	}
	want := MetaProperties{Version: 1, ClusterID: d.clusterID, NodeID: d.o.NodeID, DirectoryID: dir.id}
	if d.o.ZooKeeper {
		want.Version = 0
	}
	if dir.meta == nil {
		vfs.SyncAbove(d.fs, dir.path)
	} else if *dir.meta == want {
		return nil
	}
	return vfs.ReplaceFile(d.fs, MetaPropertiesPath(dir.path), want.encode(d.o.Clock()), vfs.Synced)
}
