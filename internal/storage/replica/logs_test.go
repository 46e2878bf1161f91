package replica

import (
	"fmt"
	"strings"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/metadata"
)

const manyPartitions = 20

// worldWithManyLogs returns a cluster with one stopped broker. It has many partitions of topic "m",
// each an empty log that starts at offset 5. The returned counter counts the recovery point
// checkpoints that the broker writes after its restart.
func worldWithManyLogs(t *testing.T) (w *world, b *testBroker, checkpoints *int) {
	w = newWorld(t, 1)
	records := []metadata.Record{&metadata.TopicRecord{Name: "m", TopicID: id("m")}}
	for i := range int32(manyPartitions) {
		records = append(records, &metadata.PartitionRecord{
			TopicID: id("m"), PartitionID: i, Replicas: []int32{1}, ISR: []int32{1}, Leader: 1,
		})
	}
	w.publish(records...)
	for i := range int32(manyPartitions) {
		l := w.brokers[1].dirs.Get("m", i)
		w.must(l.TruncateFullyAndStartAt(5))
	}
	b, checkpoints = w.stop(1), new(int)
	b.diskHook = func(op vfs.Op, name string) error {
		if op == vfs.OpRename && strings.Contains(name, "recovery-point-offset-checkpoint") {
			*checkpoints++
		}
		return nil
	}
	return w, b, checkpoints
}

// When many lost logs are recreated at once, the broker writes the checkpoint file only once. The
// file lists all logs, so writing it once per log would take quadratic time.
func TestManyLostLogsShareACheckpoint(t *testing.T) {
	w, b, checkpoints := worldWithManyLogs(t)
	var elections []metadata.Record
	for i := range int32(manyPartitions) {
		w.must(b.fs.RemoveAll(fmt.Sprintf("/d/m-%d", i)))
		r := electUncleanly("m", 1)
		r.PartitionID = i
		elections = append(elections, r)
	}
	b.start()
	*checkpoints = 0
	w.publish(elections...)
	if left := b.dirs.NotOpen(); *checkpoints != 1 || len(left) > 0 {
		t.Errorf("%d checkpoints and no log for %v, want one and all logs", *checkpoints, left)
	}
}

func TestManyStrayLogsShareACheckpoint(t *testing.T) {
	w, b, checkpoints := worldWithManyLogs(t)
	b.start()
	*checkpoints = 0
	delta := metadata.DeltaBetween(b.image, metadata.NewImage(w.cluster))
	b.manager.Publish(delta, delta.Image(b.image.Offset()+1, 1))
	if aside := b.setAside(); *checkpoints != 1 || len(aside) != manyPartitions {
		t.Errorf("%d checkpoints for %d stray logs, want 1 for %d", *checkpoints, len(aside), manyPartitions)
	}
}
