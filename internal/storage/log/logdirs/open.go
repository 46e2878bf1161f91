package logdirs

import (
	"cmp"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// Open is LockDirs and then Open, for a caller that has nothing to find out between the two.
func Open(o Options) (*Dirs, error) {
	locked, err := Lock(o)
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
func (l *Locked) Open(o OpenOptions) (*Dirs, error) {
	d := l.d
	if d == nil {
		return nil, fmt.Errorf("%w: the directories are no longer locked", log.ErrClosed)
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
	d.evaluateLastRun(o.Unclean || o.DirMissing)
	d.stopWatchdogs = d.startWatchdogs()
	d.background.begin()
	d.recheckDamage(slices.Collect(d.All())...)
	return d, nil
}

func newDirs(o Options) *Dirs {
	d := &Dirs{o: o, fs: o.FS, slog: o.Logger, logs: map[ident.TopicPartition]placed{}, broken: map[ident.TopicPartition]brokenLog{},
		futures: map[ident.TopicPartition]placed{}, making: map[ident.TopicPartition]*logDir{}, loadConfig: o.Config.Provisional()}
	d.planned = map[ident.TopicPartition]*logDir{}
	d.notOpen.copies = map[ident.TopicPartition][]brokenLog{}
	d.notOpen.missing = map[ident.TopicPartition]brokenLog{}
	d.notOpen.strays = map[ident.TopicIDPartition][]strayLog{}
	d.brokerEpoch.Store(-1)
	d.refusals.Lasts = refusalLasts
	d.files.Limit = o.MaxOpenFiles
	return d
}

func (o *Options) setDefaults() {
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
	o.Config = cmp.Or(o.Config, log.DefaultConfig())
	if o.Clock == nil {
		o.Clock = time.Now
	}
	o.FS = cmp.Or[vfs.FS](o.FS, vfs.OS{})
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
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
		d.clusterID = ident.NewUUID().String()
	}
	for _, dir := range d.dirs {
		if dir.offline() != nil {
			continue
		}
		err := d.prepareDir(dir, o)
		if logio.Retriable(err) {
			return fmt.Errorf("preparing log directory %s: %w", dir.path, logio.AsRetriable(err))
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
	if o.Unclean || o.DirMissing || !dir.sameBoot || dir.pagesLost { // the next start may not learn of these, see noteChanged
		dir.lastRunFile.setSince(-1)
	}
	if err := d.format(dir, o.DirectoryIDs); err != nil {
		return err
	}
	dir.isNew = !vfs.Exists(d.fs, filepath.Join(dir.path, logfile.RecoveryPointCheckpointFile))
	if err := d.adoptNewDir(dir); err != nil {
		return err
	}
	if err := d.findMissingDir(dir, o.DirMissing); err != nil {
		return err
	}
	dir.unconfirmed = vfs.Exists(d.fs, filepath.Join(dir.path, logfile.UnconfirmedFile))
	cleaner := filepath.Join(dir.path, logfile.CleanerCheckpointFile)
	if !vfs.Exists(d.fs, cleaner) {
		if err := vfs.WriteFile(d.fs, cleaner, nil, vfs.Unsynced); err != nil {
			return err
		}
	}
	var err error
	dir.stopEpoch, dir.clean, err = logfile.ReadCleanShutdown(d.fs, dir.path)
	if err != nil {
		return err
	}
	if err := d.takeSegmentLists(dir); err != nil || !dir.clean {
		return err
	}
	return logfile.RemoveCleanShutdown(d.fs, dir.path)
}

// format writes meta.properties unless it is complete.
func (d *Dirs) format(dir *logDir, ids map[string][16]byte) error {
	for path, id := range ids {
		if dir.id == [16]byte{} && samePath(path, dir.path) {
			dir.id = id
		}
	}
	if dir.id == [16]byte{} {
		dir.id = ident.NewUUID()
	}
	want := logfile.MetaProperties{Version: 1, ClusterID: d.clusterID, NodeID: d.o.NodeID, DirectoryID: dir.id}
	if d.o.ZooKeeper {
		want.Version = 0
	}
	if dir.meta == nil {
		vfs.SyncAbove(d.fs, dir.path)
	} else if *dir.meta == want {
		return nil
	}
	return vfs.ReplaceFile(d.fs, logfile.MetaPropertiesPath(dir.path), want.Encode(d.o.Clock()), vfs.Synced)
}
