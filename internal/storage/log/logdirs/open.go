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

// Open calls Lock, and then Locked.Open with default options.
func Open(o Options) (*Dirs, error) {
	locked, err := Lock(o)
	if err != nil {
		return nil, err
	}
	return locked.Open(OpenOptions{})
}

// OpenOptions are the options of [Locked.Open]. They are separate from [Options], because the
// caller learns them only after locking the directories.
type OpenOptions struct {
	// ClusterID replaces Options.ClusterID unless it is empty.
	ClusterID string
	// DirectoryIDs maps paths to the ids with which unformatted directories are formatted. An
	// unformatted directory that is not listed gets a random id.
	DirectoryIDs map[string][16]byte
	// Unclean declares that the logs may have lost records, even if the files show a clean
	// shutdown. PreviousBrokerEpoch and IntactSince then return -1.
	Unclean bool
	// DirMissing is true if a log directory of an earlier run is gone. It implies Unclean. See
	// Dirs.DirMayBeMissing.
	DirMissing bool
}

// Open creates and formats new log directories, and loads all logs in parallel. If a directory
// fails, Open takes it offline, and goes on as long as another one works. [Dirs.Broken] reports the
// logs that cannot be opened. Retention and compaction leave a log alone until the caller passes it
// the topic's settings with Log.SetConfig.
//
// Open returns the same errors as [Lock]. If it fails, it unlocks the directories.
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
	// Periodic work begins only now. A checkpoint written during the loading would lack the entries
	// of the logs that were not loaded yet.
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

// prepareDirs formats new directories, and removes the markers of a clean shutdown. It writes
// nothing before it knows that all directories are unused and belong to this node.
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
	// If this condition holds, the previous run may have lost records. Note the possible loss in
	// the .gregor_run file before changing anything else. If this process is killed during startup,
	// the next process may find no other evidence of the loss.
	if o.Unclean || o.DirMissing || !dir.sameBoot || dir.pagesLost {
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
	// The clean-shutdown file must be durably removed before any log changes. If it survived a
	// later crash, the next start would skip recovery, treat unflushed records as durable, and
	// report a clean stop to the controller.
	return logfile.RemoveCleanShutdown(d.fs, dir.path)
}

// format writes the directory's meta.properties, unless the file already has the right content.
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
		if err := vfs.SyncAbove(d.fs, dir.path); err != nil {
			return err
		}
	} else if *dir.meta == want {
		return nil
	}
	return vfs.ReplaceFile(d.fs, logfile.MetaPropertiesPath(dir.path), want.Encode(d.o.Clock()), vfs.Synced)
}
