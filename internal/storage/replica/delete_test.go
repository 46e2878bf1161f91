package replica

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/metadata"
	"gregor/internal/storage/log"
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

func TestDeleteRecordsOfATieredTopicTimesOutIfTheDiskHangs(t *testing.T) {
	withDirs(t, func(d *manyDirs) {
		d.publish(&metadata.TopicRecord{Name: "t", TopicID: id("t")}, place("t", 0, node, node))
		p := d.partition("t", 0)
		tiered := *p.Log().Config()
		tiered.Tiering.Enabled = true
		p.Log().SetConfig(&tiered)
		_, err := p.Append(batch("a", "b", "c"), AcksLeader, NoEpoch, log.Client)
		wantErr(t, "an append", err, nil)
		freezer := d.freeze(p.Log().Dir())
		var answers []error
		answered := make(chan error, 2)
		p.DeleteRecords(2, 2*time.Second, func(_ int64, err error) { answered <- err })
		time.Sleep(2 * time.Second)
		synctest.Wait()
		for len(answered) > 0 {
			answers = append(answers, <-answered)
		}
		freezer.Thaw()
		synctest.Wait()
		if len(answers) != 1 || !errors.Is(answers[0], context.DeadlineExceeded) || len(answered) > 0 {
			t.Errorf("got the answers %v and %d later ones, want only a timeout", answers, len(answered))
		}
	})
}
