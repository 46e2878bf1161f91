package node

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"gregor/internal/base/timing"
	"gregor/internal/base/vfs"
	"gregor/internal/config"
	"gregor/internal/node/membership"
	"gregor/internal/node/settings"
	"gregor/internal/storage/log/logdirs"
	"gregor/internal/storage/log/logfile"
)

// storage contains the directories of a node, and their locks.
type storage struct {
	locked *logdirs.Locked // nil if this node is not a broker
	// dirs is valid once the channel storage.opened is closed. It is nil if the log directories
	// could not be opened, or if this node is not a broker.
	dirs *logdirs.Dirs
	// metadata is the lock of the metadata directory. It is nil if that directory is one of the
	// broker's log directories, or if the metadata is in ZooKeeper.
	metadata      io.Closer
	opened        chan struct{}
	reportFailure atomic.Pointer[func()] // reports failed directories; nil until watchDirs
	syncs         timing.Histogram       // durations of the fsyncs in the log directories
	setAside      diskSearch
	leftOut       []string // paths of the directories that hung during the start
}

func (s *storage) close() error {
	var errs []error
	if s.locked != nil {
		errs = append(errs, s.locked.Close())
	}
	if s.dirs != nil {
		errs = append(errs, s.dirs.Close())
	}
	if s.metadata != nil {
		errs = append(errs, s.metadata.Close())
	}
	return errors.Join(errs...)
}

// lockDirs locks the log directories and the metadata directory. Apart from creating the metadata
// directory and the lock files, it changes nothing on disk. If another process holds a lock, the
// error names that process.
func (n *Node) lockDirs(v *config.Values) error {
	// A dedicated controller has no partitions, so it does not use log.dirs.
	if !v.Roles().Broker {
		return n.lockMetadataDir(v)
	}
	defaults, err := settings.Topic(v, nil)
	if err != nil {
		return err
	}
	metadataDir := v.MetadataDir()
	if v.OnZooKeeper() {
		metadataDir = ""
	}
	n.storage.locked, err = logdirs.Lock(logdirs.Options{
		FS:                      vfs.Without(n.hooks.disk(vfs.Timed{Synced: n.storage.syncs.Add}), n.storage.leftOut),
		Paths:                   v.LogDirs(),
		MetadataDir:             metadataDir,
		LeaveOffline:            n.member.ID().UnmountedDirs(),
		ClusterID:               n.ClusterID(),
		NodeID:                  n.NodeID(),
		ZooKeeper:               v.OnZooKeeper(),
		Config:                  defaults.Log,
		Logger:                  n.logs.Part("log"),
		RecoveryThreads:         v.Int("num.recovery.threads.per.data.dir"),
		ProducerCheckInterval:   v.Millis("producer.id.expiration.check.interval.ms"),
		RetentionCheckInterval:  v.Millis("log.retention.check.interval.ms"),
		InitialTaskDelay:        max(v.Millis("log.initial.task.delay.ms"), time.Millisecond),
		CheckpointInterval:      v.Millis("log.flush.offset.checkpoint.interval.ms"),
		StartCheckpointInterval: v.Millis("log.flush.start.offset.checkpoint.interval.ms"),
		HighWatermarkInterval:   v.Millis("replica.high.watermark.checkpoint.interval.ms"),
		Cleaner:                 func() logdirs.CleanerConfig { return settings.Cleaner(n.live.Load()) },
		Cordoned:                func() []string { return n.live.Load().CordonedLogDirs() },
		Ballast:                 8 << 20,
		Reserve:                 func() int64 { return n.live.Load().Int64("log.dirs.reserved.bytes") },
		Scrub: func() (int64, time.Duration) {
			v := n.live.Load()
			return v.Int64("log.scrub.io.max.bytes.per.second"), v.Millis("log.scrub.interval.ms")
		},
		HangTimeout: n.hangTimeout(),
		// The watchdog uses the unwrapped disk, so that its probes do not count in the histogram of
		// partition fsyncs.
		WatchdogFS:  n.disk,
		HangChanged: n.hangChanged,
		Tiered:      n.tiering != nil,
		Offline:     n.dirOffline,
		LogFailed:   n.logFailed,
	})
	if err != nil {
		return membership.ExplainDir(err, "log.dirs")
	}
	if len(v.Directories()) > len(v.LogDirs()) {
		return n.lockMetadataDir(v)
	}
	return nil
}

// lockMetadataDir creates and locks metadata.log.dir. It is called only if that directory is not
// already locked as one of a broker's log.dirs.
func (n *Node) lockMetadataDir(v *config.Values) error {
	if err := n.disk.MkdirAll(v.MetadataDir()); err != nil {
		return membership.ExplainDir(err, "metadata.log.dir")
	}
	lock, err := n.disk.Lock(logfile.LockPath(v.MetadataDir()))
	if err != nil {
		return membership.ExplainDir(err, "metadata.log.dir")
	}
	n.storage.metadata = lock
	// The error can be ignored, because opening the journal reports an unreadable directory.
	if directories, bytes, _ := logfile.SetAsideSize(n.disk, v.MetadataDir(), nil); directories > 0 {
		n.log.Warn("set-aside data found; it is kept but not served",
			"dir", v.MetadataDir(), "bytes", bytes, "remove_with", logfile.RemoveSetAsideCommand)
	}
	return nil
}

// openLogs formats the empty log directories, removes the markers of a clean shutdown, and recovers
// and loads the logs.
func (n *Node) openLogs(plan membership.Plan) (err error) {
	defer close(n.storage.opened)
	n.storage.dirs, err = n.storage.locked.Open(logdirs.OpenOptions{
		DirectoryIDs: plan.DirectoryIDs, Unclean: plan.Unclean, DirMissing: plan.DirMissing,
	})
	return membership.ExplainDir(err, "log.dirs")
}

// dirOffline is called when a log directory has failed. It stops the node if no log directory is
// left. A failure of the metadata log also stops the node, but the controller handles that case.
func (n *Node) dirOffline(d logdirs.Dir, err error) {
	<-n.storage.opened
	n.log.Error("log directory is offline", "dir", d.Path, "error", err.Error())
	if report := n.storage.reportFailure.Load(); report != nil {
		(*report)()
	}
	for _, other := range n.storage.dirs.Dirs() {
		if other.Err == nil && other.Path != d.Path {
			return
		}
	}
	n.fail(fmt.Errorf("all log directories have failed: %s: %w", d.Path, err))
}

// logFailed is called when a single log went offline.
func (n *Node) logFailed(string, int32, error) {
	if report := n.storage.reportFailure.Load(); report != nil {
		(*report)()
	}
}

// watchDirs arranges for log directory failures to be reported to the replicas, and to the
// controller in an immediate heartbeat. It also reports directories that have already failed.
func (n *Node) watchDirs() {
	report := func() {
		n.broker.replicas.DirsFailed()
		n.member.HeartbeatNow()
	}
	n.storage.reportFailure.Store(&report)
	n.live.Subscribe(func(old, new *config.Values) {
		if !slices.Equal(old.CordonedLogDirs(), new.CordonedLogDirs()) {
			n.member.HeartbeatNow()
		}
	})
	if len(n.storage.dirs.Offline()) > 0 {
		report()
	}
}
