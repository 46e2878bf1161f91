package replica

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/storage/log"
)

func TestDeletedRecordsStayDeletedOnAllReplicasAfterAKill(t *testing.T) {
	w := newWorld(t, 1, 2)
	w.topic("t", 1, 2)
	w.produce(1, "t", AcksLeader, nil, "a", "b", "c")
	w.settle()
	low := int64(-1)
	w.partition(1, "t").DeleteRecords(2, time.Hour, func(l int64, err error) {
		w.must(err)
		low = l
	})
	w.fetch(2, 1)
	w.fetch(2, 1)
	if low != 2 {
		t.Fatalf("the low watermark is %d, want 2", low)
	}
	for id, b := range w.brokers {
		b.kill()
		b.start()
		if start := w.partition(id, "t").Log().StartOffset(); start != 2 {
			t.Errorf("the log of broker %d starts at %d, want 2", id, start)
		}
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
