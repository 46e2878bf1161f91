package tasks

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log"
	"gregor/internal/tiered"
	"gregor/internal/tiered/owner"
)

// A broker is restored from a backup, so its metadata lists a remote segment that has since been
// deleted from the store. The broker must upload that segment again.
func TestRestoredBrokerCopiesAgainWhatTheStoreHasDeletedSince(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		b := c.addBroker()
		restored := b.addReplica(orders)
		intact := b.addReplica(tiered.Partition{Topic: orders.Topic, TopicID: orders.TopicID, Index: 1})
		restored.lead(1)
		intact.lead(1)
		produce(1, 3, restored, intact)
		pass(soon)
		b.stop()
		restored.check(b.bucket.Delete(t.Context(), c.view(orders).At(0)))
		restored.log.SetCopied(-1, -1)
		intact.log.SetCopied(-1, -1)

		b.start()
		produce(1, 1, restored)
		pass(2 * time.Minute)
		intact.wantCopied(30)
		restored.check(b.bucket.Verify(t.Context(), c.view(orders).At(0)))
		restored.wantCopied(40)
		c.wantCatalog("0-9", "10-19", "20-29", "30-39")
		b.wantProblems()
	})
}

func TestSwitchingOnDuringTheDeletionKeepsTheLocalRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader, _ := newRemotePair(t)
		produce(1, 2, leader)
		pass(soon)
		release := leader.b.holdAt("before DeleteStarted")
		leader.configure(switchOff)
		pass(soon)
		leader.log.SetConfig(tieredConfig())
		pass(soon)
		leader.trim()
		release()
		pass(soon)
		leader.wantStart(30)
		c.wantSegments("30-39", "40-49")
		leader.wantCopied(50)
	})
}

// warningCounter counts the warnings of a logger.
type warningCounter struct {
	slog.Handler
	count *atomic.Int32
}

func (warningCounter) Enabled(_ context.Context, level slog.Level) bool {
	return level >= slog.LevelWarn
}

func (w warningCounter) Handle(context.Context, slog.Record) error {
	w.count.Add(1)
	return nil
}

func TestFailuresThatARestartOfAnotherBrokerCausesAreReportedOnlyIfTheyLast(t *testing.T) {
	for _, failure := range []struct {
		point  string
		err    error
		atOnce bool
	}{
		{"Sync", errFailing, false},
		{"before Add", errFailing, false},
		{"before CopyFinished", errFailing, false},
		{"AwaitMetadata", errFailing, false},
		{"before RaiseStart", errFailing, false},
		{"before DeleteStarted", errFailing, false},
		{"Allow", fmt.Errorf("%w: broker 2 does that", owner.ErrNotYet), false},
		{"Allow", errFailing, true},
		{"before Upload", errFailing, true},
		{"before Delete", errFailing, true},
	} {
		inBubble(t, failure.point, func(t *testing.T) {
			var warnings atomic.Int32
			c := newCluster(t)
			b := c.addBroker(func(o *Options) { o.Log = slog.New(warningCounter{slog.DiscardHandler, &warnings}) })
			r := b.addReplica(orders)
			r.lead(1)
			produce(1, 1, r)
			pass(soon)
			b.failAt(failure.point, failure.err)
			r.configure(func(c *log.Config) { c.RetentionBytes = r.segmentBytes() })
			produce(1, 1, r)
			pass(10 * time.Second)
			total := b.tasks.Stats().Total
			errors := total.CopyErrors + total.DeleteErrors
			if (warnings.Load() > 0) != failure.atOnce || (errors > 0) != failure.atOnce {
				t.Errorf("after 10 s there are %d warnings and %d counted errors", warnings.Load(), errors)
			}
			pass(time.Minute)
			if warnings.Load() == 0 {
				t.Error("a failure that lasts is not logged")
			}
		})
	}
}

func TestEmptySegmentThatKafkaHasCompactedDoesNotStopTheCopies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		b := c.addBroker()
		r := b.addReplica(orders)
		produce(1, 2, r)
		b.stop()
		r.check(r.log.Close())
		b.replicas = nil
		for _, suffix := range []string{".log", ".index", ".timeindex"} {
			r.check(vfs.ReplaceFile(b.fs, "/orders-0/00000000000000000000"+suffix, nil, vfs.Synced))
		}

		r = b.addReplica(orders)
		r.log.SetHighWatermark(r.log.EndOffset())
		r.lead(1)
		b.start()
		pass(soon)
		c.wantSegments("0-9", "10-19")
		r.wantCopied(20)
	})
}
