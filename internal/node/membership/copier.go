package membership

import (
	"context"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/base/health"
	"gregor/internal/base/wake"
	"gregor/internal/controller/journal/raft/metalog"
	"gregor/internal/metadata"
	"gregor/internal/storage/log/logdirs"
	"gregor/internal/storage/log/logfile"
)

// copyPauseFactor throttles the writes of the MetadataCopyFile. After each write, the copier pauses
// this many times as long as the write took, so it uses about a twentieth of the disks' time.
const copyPauseFactor = 20

// copyTimePerPartition is added, for each partition, to the timeout for writing the
// MetadataCopyFile. It is far more than a working disk needs.
const copyTimePerPartition = 50 * time.Microsecond

// copier keeps the MetadataCopyFile of a broker on ZooKeeper up to date, in the background.
type copier struct {
	stateWriter *stateWriter
	changed     chan struct{} // wakes run when a new copy is needed
	failing     bool
	writers     dirWriters
}

// KeepMetadataCopy starts to maintain the MetadataCopyFile, and returns the publisher that triggers
// its updates. A broker on ZooKeeper must call it after LogsOpened.
func (m *Member) KeepMetadataCopy() metadata.Publisher {
	c := &copier{stateWriter: m.stateWriter, changed: make(chan struct{}, 1), writers: dirWriters{}}
	m.stateWriter.copier = c
	m.background.Go(c.run)
	return c
}

// Publish implements metadata.Publisher. It triggers a new copy, unless only transient state such
// as leaders and ISRs has changed.
func (c *copier) Publish(delta *metadata.Delta, _ *metadata.Image) {
	if changesDefinitions(delta) {
		wake.Up(c.changed)
	}
}

func changesDefinitions(delta *metadata.Delta) bool {
	for range delta.Configs() {
		return true
	}
	for range delta.ACLs() {
		return true
	}
	// A change of a broker's features counts too. They carry the retention defaults of its
	// properties file, which a recovery needs for topics with deletion protection.
	for _, b := range delta.Brokers() {
		if b.New != nil && (b.Old == nil || !maps.Equal(b.Old.Features, b.New.Features)) {
			return true
		}
	}
	for t := range delta.Topics() {
		reassigned := func(id int32) bool {
			old := t.OldPartition(id)
			return old == nil || !slices.Equal(old.Replicas, t.New.Partitions[id].Replicas)
		}
		if t.Created() || t.Deleted() || slices.ContainsFunc(t.Changed(), reassigned) {
			return true
		}
	}
	return delta.TrashChanged() || delta.ClientsChanged() || delta.TokensChanged() || len(delta.Features()) > 0
}

func (c *copier) run() {
	ctx := c.stateWriter.m.ctx
	for wait := writeDelay; ; {
		select {
		case <-c.changed:
		case <-ctx.Done():
			return
		}
		if !clock.Sleep(ctx, wait) {
			return
		}
		began := time.Now()
		c.write()
		wait = max(writeDelay, copyPauseFactor*time.Since(began))
		if c.failing {
			// Retry after a fixed pause. The usual pause is a multiple of the write's duration, so
			// a hung disk would hold up the next write to the healthy disks for too long.
			wait = warnInterval
			wake.Up(c.changed)
		}
	}
}

func (c *copier) write() {
	o, image := c.stateWriter.m.o, c.stateWriter.image()
	if image.Offset() < 0 {
		return
	}
	warned := c.failing
	c.failing = false
	ctx, cancel := context.WithTimeout(context.Background(), dirTimeout+time.Duration(image.NumPartitions())*copyTimePerPartition)
	defer cancel()
	dirs := c.stateWriter.onlineLogDirs()
	errs := c.writers.writeAll(ctx, dirs, func(d logdirs.Dir) error { return c.writeIn(d.Path, image) })
	for i, d := range dirs {
		err := errs[i]
		o.Problems.Track(health.NodeStateNotStored, filepath.Join(d.Path, MetadataCopyFile), err)
		if err != nil && !warned {
			o.Logger.Warn("cannot store a copy of the metadata, from which it could be recovered if ZooKeeper lost it",
				"dir", d.Path, "error", err.Error())
		}
		c.failing = c.failing || err != nil
	}
}

// writeIn replaces the copy of the metadata in a directory. A copy from before a recovery is set
// aside instead of overwritten: if the recovery did not read this broker's directories, that copy
// may be the only record of later topics, settings and ACLs.
func (c *copier) writeIn(dir string, image *metadata.Image) error {
	o := c.stateWriter.m.o
	aside, err := metalog.SetAsideBeforeRecovery(o.Disk, filepath.Join(dir, MetadataCopyFile), image.Epoch())
	if err != nil {
		return err
	}
	if aside != "" {
		o.Logger.Warn("set a copy of the metadata log aside", "copy", aside, "cause", "ZooKeeper has metadata that gregor recover has made",
			"action", "if the cluster has all its topics, remove the copy with "+logfile.RemoveSetAsideCommand+
				"; otherwise stop the brokers, and give it to "+recoverCommand+" with --from")
	}
	return WriteMetadataCopy(o.Disk, dir, image, o.Now().UnixMilli())
}

// close writes a final copy, which includes the latest leader epochs. run must have returned.
func (c *copier) close() {
	if c != nil {
		c.write()
	}
}
