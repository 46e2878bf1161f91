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

// copyPauseFactor throttles the writes of the MetadataCopyFile. The pause after a write is the
// write's duration multiplied by this factor, so the writes use about 5% of the disks' time.
const copyPauseFactor = 20

// copyTimePerPartition is added, for each partition, to the timeout for writing the
// MetadataCopyFile. It is far more than a working disk needs.
const copyTimePerPartition = 50 * time.Microsecond

// copier keeps a snapshot of the cluster metadata (MetadataCopyFile) up to date in each log
// directory. It runs in the background, on brokers that use ZooKeeper.
type copier struct {
	stateWriter *stateWriter
	changed     chan struct{} // signals that the file must be rewritten
	failing     bool
	writers     dirWriters
}

// KeepMetadataCopy starts to keep a snapshot of the cluster metadata (MetadataCopyFile) in each log
// directory. It returns the publisher that triggers the updates. A broker that uses ZooKeeper must
// call it after LogsOpened.
func (m *Member) KeepMetadataCopy() metadata.Publisher {
	c := &copier{stateWriter: m.stateWriter, changed: make(chan struct{}, 1), writers: dirWriters{}}
	m.stateWriter.copier = c
	m.background.Go(c.run)
	return c
}

// Publish implements metadata.Publisher. It triggers a rewrite of the broker's metadata snapshot
// (MetadataCopyFile), unless only transient state such as leaders and ISRs has changed.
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
	// A broker publishes its static retention settings among the features of its registration. Save
	// the metadata when they change, because `gregor recover` needs them for topics with deletion
	// protection.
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
			// Retry after a fixed pause. If one disk hangs, the pause computed above is very long,
			// and the files on the healthy disks would go stale.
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

// writeIn replaces the snapshot of the cluster metadata (MetadataCopyFile) in a log directory. If
// `gregor recover` has rebuilt the metadata since the old file was written, that file is kept under
// another name. The recovery may not have read it, so it may be the only record of some topics,
// settings and ACLs.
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

// close writes the MetadataCopyFile one last time, so that it has the latest leader epochs. Call it
// only after [copier.run] has returned.
func (c *copier) close() {
	if c != nil {
		c.write()
	}
}
