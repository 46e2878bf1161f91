package node

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"gregor/internal/config"
	"gregor/internal/holder"
	"gregor/internal/log"
	"gregor/internal/log/vfs"
)

// openDirs locks the log directories, formats new ones, and loads their logs. If another process holds the lock, the
// error names that process.
func (n *Node) openDirs(v *config.Values) error {
	defer close(n.dirsOpened)
	if !n.roles.Broker { // a controller without the broker role has no partitions
		return n.openMetadataDir(v)
	}
	defaults, err := topicConfig(v, nil)
	if err != nil {
		return err
	}
	n.dirs, err = log.OpenDirs(log.DirsOptions{
		FS:                      n.hooks.disk(vfs.Timed{Synced: n.syncs.Add}),
		Paths:                   v.LogDirs(),
		ClusterID:               n.id.clusterID,
		NodeID:                  n.id.nodeID,
		ZooKeeper:               n.zoo != nil,
		Config:                  defaults.Log,
		Logger:                  n.logs.Part("log"),
		RecoveryThreads:         v.Int("num.recovery.threads.per.data.dir"),
		ProducerExpirationMs:    v.Int64("producer.id.expiration.ms"),
		ProducerCheckInterval:   v.Millis("producer.id.expiration.check.interval.ms"),
		RetentionCheckInterval:  v.Millis("log.retention.check.interval.ms"),
		CheckpointInterval:      v.Millis("log.flush.offset.checkpoint.interval.ms"),
		StartCheckpointInterval: v.Millis("log.flush.start.offset.checkpoint.interval.ms"),
		HighWatermarkInterval:   v.Millis("replica.high.watermark.checkpoint.interval.ms"),
		Cleaner:                 func() log.CleanerConfig { return cleanerConfig(n.live.Load()) },
		Cordoned:                func() []string { return n.live.Load().CordonedLogDirs() },
		Ballast:                 8 << 20,
		Reserve:                 func() int64 { return n.live.Load().Int64("log.dirs.reserved.bytes") },
		Scrub: func() (int64, time.Duration) {
			v := n.live.Load()
			return v.Int64("log.scrub.io.max.bytes.per.second"), v.Millis("log.scrub.interval.ms")
		},
		Offline:   n.dirOffline,
		LogFailed: n.logFailed,
	})
	if err != nil {
		n.dirs = nil
		return explainDir(err, "log.dirs")
	}
	if len(Directories(v)) > len(v.LogDirs()) {
		return n.openMetadataDir(v)
	}
	return nil
}

// cleanerConfig returns the settings of the log cleaner.
func cleanerConfig(v *config.Values) log.CleanerConfig {
	return log.CleanerConfig{
		Disabled:       !v.Bool("log.cleaner.enable"),
		Threads:        v.Int("log.cleaner.threads"),
		DedupeBytes:    v.Int64("log.cleaner.dedupe.buffer.size"),
		LoadFactor:     v.Float("log.cleaner.io.buffer.load.factor"),
		IOBytes:        v.Int("log.cleaner.io.buffer.size"),
		BytesPerSecond: v.Float("log.cleaner.io.max.bytes.per.second"),
		Backoff:        v.Millis("log.cleaner.backoff.ms"),
	}
}

func (n *Node) openMetadataDir(v *config.Values) (err error) {
	if n.lock, err = openMetadataDir(n.disk, v.MetadataDir(), n.id); err != nil {
		return explainDir(err, "metadata.log.dir")
	}
	return nil
}

// dirOffline is called when a log directory has failed. The node continues with the others. If the directory held the
// metadata log, the controller stops the node.
func (n *Node) dirOffline(d log.Dir, err error) {
	<-n.dirsOpened
	n.log.Error("log directory is offline", "dir", d.Path, "error", err.Error())
	if report := n.dirsFailed.Load(); report != nil {
		(*report)()
	}
	for _, other := range n.dirs.Dirs() {
		if other.Err == nil && other.Path != d.Path {
			return
		}
	}
	n.fail(fmt.Errorf("all log directories have failed: %s: %w", d.Path, err))
}

// logFailed is called when a single log went offline.
func (n *Node) logFailed(string, int32, error) {
	if report := n.dirsFailed.Load(); report != nil {
		(*report)()
	}
}

// watchDirs reports failed directories to the replicas and, with an immediate heartbeat, to the controller. Failures
// from before this call are reported too.
func (n *Node) watchDirs() {
	report := func() {
		n.repl.DirsFailed()
		n.heartbeatNow()
	}
	n.dirsFailed.Store(&report)
	n.live.Subscribe(func(old, new *config.Values) {
		if !slices.Equal(old.CordonedLogDirs(), new.CordonedLogDirs()) {
			n.heartbeatNow()
		}
	})
	if len(n.dirs.Offline()) > 0 {
		report()
	}
}

func (n *Node) offlineDirs() (ids [][16]byte) {
	for _, id := range n.dirs.Offline() {
		if id != [16]byte{} {
			ids = append(ids, id)
		}
	}
	return ids
}

// explainDir adds to an error why the directory cannot be used, which process holds it if there is one, and which
// setting to change.
func explainDir(err error, setting string) error {
	var locked *vfs.LockedError
	var path *fs.PathError
	switch {
	case errors.As(err, &locked):
	case errors.As(err, &path):
		return fmt.Errorf("%w; this user must be able to create the directory and write to it; fix the permissions, or use another directory in %s", err, setting)
	default:
		return err
	}
	return fmt.Errorf("%w: %s is held by %s; stop it, or use another directory in %s", log.ErrLocked, filepath.Dir(locked.Path), holder.OfLock(locked.PID), setting)
}

// metadataDir is metadata.log.dir if it is not one of log.dirs. It has its own lock and its own meta.properties.
type metadataDir struct {
	lock io.Closer
}

func openMetadataDir(disk vfs.FS, dir string, id identity) (*metadataDir, error) {
	if err := disk.MkdirAll(dir); err != nil {
		return nil, err
	}
	lock, err := disk.Lock(filepath.Join(dir, ".lock"))
	if err != nil {
		return nil, err
	}
	m, err := log.ReadMetaProperties(disk, dir)
	if err == nil && m == nil {
		err = log.Format(disk, dir, id.clusterID, id.nodeID)
	}
	if err != nil {
		_ = lock.Close()
		return nil, err
	}
	return &metadataDir{lock}, nil
}

func (d *metadataDir) close() error { return d.lock.Close() }
