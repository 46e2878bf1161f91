package replica

import (
	"testing"
	"time"

	"gregor/internal/base/vfs"
)

func TestDeleteRecordsNeedsNoSyncOnAnyReplica(t *testing.T) {
	w := newWorld(t, 1, 2)
	syncs := 0
	for _, b := range w.brokers {
		b.kill()
		b.diskHook = func(op vfs.Op, _ string) error {
			if op == vfs.OpSync || op == vfs.OpSyncDir {
				syncs++
			}
			return nil
		}
	}
	w.brokers[1].start()
	w.brokers[2].start()
	w.topic("t", 1, 2)
	w.produce(1, "t", AcksLeader, nil, "a", "b", "c")
	w.settle()
	if syncs == 0 {
		t.Fatal("the test sees no syncs")
	}
	syncs = 0
	low := int64(-1)
	w.partition(1, "t").DeleteRecords(2, time.Hour, func(l int64, err error) {
		w.must(err)
		low = l
	})
	w.fetch(2, 1)
	w.fetch(2, 1)
	if low != 2 || syncs > 0 {
		t.Errorf("the low watermark is %d after %d syncs, want 2 after none", low, syncs)
	}
}
