package nodes

import (
	"errors"
	"maps"
	"slices"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/metadata"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/owner"
)

// clusterCopy is a clone of the cluster, started on other machines from a backup of all
// directories. Like cloned virtual machines, these have the original addresses on a separate
// network. The clone uses the same bucket as the original.
type clusterCopy struct {
	*world
	isSnapshot bool // the backup is a disk snapshot, so even the inodes are the same
	topics     []*topic
	// tokens lists the random ids with which the bucket's owner has proved its ownership since the
	// backup.
	tokens []catalog.Token
}

// runCopy backs up the cluster, and starts a clone from the backup, either immediately or a few
// steps later. It then deletes all records in the clone, which must not harm the original.
func (w *lastCopyWorld) runCopy(meanwhile func()) {
	isCold := w.oneIn(3)
	if isCold {
		w.takeAway(w.stop, w.machines...)
	}
	c := w.backUp()
	if isCold && c.isSnapshot {
		w.bringServersBack()
	}
	for range 2 * w.random.IntN(2) {
		meanwhile()
		c.noteToken()
	}
	w.endFault(bucketSubject)
	w.await("no broker writes to the store", func() error {
		if !w.canTellApart(c) {
			return errors.New("none has saved its backup")
		}
		return nil
	})
	w.clone = c
	if w.canTellApart(c, w.machines...) && w.oneIn(2) {
		w.takeAway(w.anyEnd(), w.brokers()...)
	}
	c.start(c.machines...)
	c.removeRecords()
	for range 3 {
		w.pause(4 * time.Second)
		c.noteToken()
		meanwhile()
	}
	w.endCopy()
}

func (w *lastCopyWorld) backUp() *clusterCopy {
	isSnapshot := w.oneIn(2)
	w.logf("back up all directories; as snapshots of the disks: %v", isSnapshot)
	c := &clusterCopy{world: newWorld(w.random.Uint64(), w.options), isSnapshot: isSnapshot}
	c.history = w.history
	c.bucket = w.bucket
	c.failed = w.failed
	c.setFailed = w.setFailed
	synctest.Wait()
	for _, m := range w.machines {
		clone := newMachine(m.name+"'", m.id, 0)
		clone.host = m.host
		clone.isZooKeeper = m.isZooKeeper
		clone.settings = maps.Clone(m.settings)
		if isSnapshot {
			syncAll(m.disk)
			clone.disk = m.disk.Crash(nil)
			clone.disk.SetLimit(diskBytes)
		} else {
			// The copy runs in the machine's current boot. A new disk would repeat the id of the
			// first boot, and so hide a power failure from the recovery of the logs.
			for clone.disk.BootID() != m.disk.BootID() {
				clone.disk = clone.disk.Crash(nil)
			}
			clone.disk.SetLimit(diskBytes)
			writeTree(clone.disk, dataRoot, readTree(m.disk, dataRoot))
		}
		c.machines = append(c.machines, clone)
	}
	for _, t := range w.ledger.allTopics() {
		c.topics = append(c.topics, &topic{name: t.name})
	}
	c.noteToken()
	return c
}

func (c *clusterCopy) noteToken() {
	if claim, err := owner.Read(c.failed, c.bucket.objects, ""); err == nil && !claim.Free() && !slices.Contains(c.tokens, claim.Token) {
		c.tokens = append(c.tokens, claim.Token)
	}
}

// canTellApart reports whether a clone of the cluster can detect that it is not the original, after
// the given machines have stopped.
//
// A cluster proves that it owns the remote store by periodically writing a new random token. A disk
// snapshot that has the newest token looks like a plain restart, unless a broker of the original
// still uses the store. The token must change twice after the snapshot, because the first new token
// may have been generated before the snapshot was taken.
func (w *lastCopyWorld) canTellApart(c *clusterCopy, ending ...*machine) bool {
	c.noteToken()
	usesStore := func(m *machine) bool { return m.isRunning() && m.process.hasSavedBackup.Load() }
	return !c.isSnapshot || len(c.tokens) > 2 || slices.ContainsFunc(without(w.brokers(), ending...), usesStore)
}

// removeRecords deletes the topics of the cloned cluster, or discards nearly all their records. An
// operator might do that in the belief that the clone shares no data with the original.
func (c *clusterCopy) removeRecords() {
	requests := []kmsg.Request{alterRequest(metadata.BrokerConfig, "", map[string]string{trashRetentionKey: "0"})}
	for _, t := range c.topics {
		requests = append(requests, alterRequest(metadata.TopicConfig, t.name, map[string]string{protectionKey: "false"}),
			pick(c.world, []kmsg.Request{
				deletionRequest(t),
				alterRequest(metadata.TopicConfig, t.name, map[string]string{"retention.ms": "1", "local.retention.ms": "1"}),
				alterRequest(metadata.TopicConfig, t.name, map[string]string{
					"remote.storage.enable": "false", "remote.log.delete.on.disable": "true",
				}),
			}))
	}
	admin := c.newGroupClient(c.clientPort, c.random)
	for _, req := range requests {
		c.await("the copy of the cluster does not serve", func() error { return unless(admin.send(req), kerr.UnknownTopicOrPartition) })
	}
	c.logf("the copy has given up all its records")
}

func (w *lastCopyWorld) endCopy() {
	if c := w.clone; c != nil {
		c.kill(c.machines...)
		c.clientPort.close(false)
		w.goroutines.Go(c.goroutines.Wait)
		w.clone = nil
	}
}
