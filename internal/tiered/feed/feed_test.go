package feed

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/metadata"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func inCluster(t *testing.T, test func(t *testing.T, c *cluster)) {
	synctest.Test(t, func(t *testing.T) { test(t, newCluster(t)) })
}

// afterRetries sleeps longer than the maximum retry backoff, so that all pending retries run.
func afterRetries() {
	time.Sleep(2 * longestPause)
	synctest.Wait()
}

func TestTheTopicIsCreatedWhenThereAreEnoughBrokers(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		c.refuse = kerr.InvalidReplicationFactor
		b := c.start(1)
		time.Sleep(time.Minute)
		c.expectProblems(b, health.RemoteMetadataUnavailable)
		if _, err := b.View(orders); !errors.Is(err, ErrNotLoaded) || b.Leads(orders) {
			t.Errorf("without a topic View returns %v, and Leads %t", err, b.Leads(orders))
		}
		if n := strings.Count(b.logged.String(), "cannot create"); n != 1 {
			t.Errorf("%d warnings, want 1", n)
		}
		c.change(func() { c.refuse = nil })
		c.must(b.Loaded(t.Context()))
		c.expectProblems(b)
		asked := c.created[0]
		keepsAll := slices.ContainsFunc(asked.Configs, func(c kmsg.CreateTopicsRequestTopicConfig) bool {
			return c.Name == "retention.bytes" && *c.Value == "-1"
		})
		if asked.NumPartitions != testPartitions || asked.ReplicationFactor != 3 || !keepsAll || !b.Leads(orders) {
			t.Errorf("asked for %+v, and Leads returns %t", asked, b.Leads(orders))
		}
	})
}

func TestWritesAreAppliedWhenTheyReturnAndReachAllBrokers(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		ctx := t.Context()
		one, two := c.start(1), c.start(2)
		began := time.Now()
		c.must(one.Add(ctx, segment(0, tiered.CopyStarted)))
		c.must(one.Add(ctx, segment(1, tiered.CopyStarted)))
		c.expect(one, 0, 1)
		c.must(two.Sync(ctx, orders))
		c.expect(two, 0, 1)
		c.must(two.Update(ctx, segment(0, tiered.DeleteStarted), segment(1, tiered.CopyFinished)))
		if err := one.Update(ctx, segment(0, tiered.CopyFinished)); !errors.Is(err, catalog.ErrIgnored) {
			t.Errorf("finishing a copy that another broker deletes returns %v", err)
		}
		c.must(one.Update(ctx, segment(0, tiered.DeleteFinished)))
		c.must(two.Update(ctx, segment(0, tiered.DeleteFinished)))
		c.must(one.MarkDeleted(ctx, orders))
		c.expect(one, 1)
		view, _ := one.View(orders)
		if !view.PartitionDeleted() || view.At(0).Broker != 2 || !slices.Equal(one.Partitions(), []tiered.Partition{orders}) {
			t.Errorf("deleted: %t, segment %+v, partitions %v", view.PartitionDeleted(), view.At(0), one.Partitions())
		}
		if p := <-two.changes; p != orders || time.Since(began) != 0 {
			t.Errorf("was told of %v, after %v", p, time.Since(began))
		}
	})
}

func TestALostAnswerRepeatsAnUpdateButNeverAnAdd(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		b := c.start(1)
		c.change(func() { c.lose = 2 })
		err := b.Add(t.Context(), segment(0, tiered.CopyStarted))
		var sent int
		c.change(func() { sent = c.requests[kmsg.Produce] })
		if err == nil || sent != 1 {
			t.Fatalf("Add returns %v after %d requests, want an error after one", err, sent)
		}
		c.must(b.Update(t.Context(), segment(0, tiered.CopyFinished)))
	})
}

func TestWritesWaitForALeaderAndEndWithTheTimeoutOrClose(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		b := c.start(1)
		c.change(func() { c.elect(metadata.NoLeader) })
		c.expectProblems(b, health.RemoteMetadataUnavailable)
		if err := b.Sync(t.Context(), orders); err == nil || !strings.Contains(err.Error(), "not available") {
			t.Errorf("Sync without a leader returns %v", err)
		}
		if err := b.Reachable(orders); !errors.Is(err, errNoLeader) {
			t.Errorf("Reachable without a leader returns %v", err)
		}
		result := make(chan error)
		go func() { result <- b.Add(t.Context(), segment(0, tiered.CopyStarted)) }()
		c.change(func() {})
		c.change(func() { c.elect(2) })
		c.must(<-result)
		c.must(b.Reachable(orders))
		c.expectProblems(b)

		c.change(func() { c.elect(metadata.NoLeader) })
		c.expect(b, 0)
		go func() { result <- b.MarkDeleted(t.Context(), orders) }()
		began := time.Now()
		b.Close()
		if err := <-result; !errors.Is(err, ErrClosed) || time.Since(began) != 0 {
			t.Errorf("got %v after %v, want ErrClosed at once", err, time.Since(began))
		}
	})
}

func TestAWriteDoesNotWaitForReplicasThatAreOutOfSync(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		b := c.start(1)
		c.must(b.Add(t.Context(), segment(0, tiered.CopyStarted)))
		c.change(func() { c.logs[home].fault = kerr.NotEnoughReplicas })
		began := time.Now()
		err := b.Update(t.Context(), segment(0, tiered.CopyFinished))
		if !errors.Is(err, kerr.NotEnoughReplicas) || time.Since(began) != 0 {
			t.Errorf("got %v after %v, want the refusal at once", err, time.Since(began))
		}
	})
}

func TestANewLeaderWhoseHighWatermarkLagsIsNotBelieved(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		old := c.start(1)
		c.change(func() { c.logs[home].add(0, 1) })
		c.change(func() {
			c.logs[home].hidden = 1
			c.elect(2)
		})
		fresh := c.start(2)
		afterRetries()
		c.expect(old, 0, 1)
		if _, err := fresh.View(orders); !errors.Is(err, ErrNotLoaded) {
			t.Errorf("a new broker has a view before the end is known: %v", err)
		}
		c.change(func() { c.logs[home].hidden = 0 })
		c.must(fresh.Sync(t.Context(), orders))
		c.expect(fresh, 0, 1)
	})
}

func TestRecordsThatTheTopicHasLostAreForgotten(t *testing.T) {
	for name, later := range map[string][]int{"shorter": nil, "as long": {5, 6}, "longer": {5, 6, 7}} {
		for _, restart := range []bool{false, true} {
			t.Run(name, func(t *testing.T) {
				inCluster(t, func(t *testing.T, c *cluster) {
					b := c.start(1)
					c.change(func() { c.logs[home].add(0, 1, 2) })
					if restart {
						b.Close()
					}
					c.change(func() {
						c.logs[home].truncate(1)
						c.logs[home].add(later...)
						c.elect(2)
					})
					if restart {
						b = c.start(1)
					}
					c.expect(b, append([]int{0}, later...)...)
					c.expectProblems(b, health.RemoteMetadataDamaged)
				})
			})
		}
	}
}

func TestATopicOfTheSameNameIsAnotherTopic(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		running, stopped := c.start(1), c.start(2)
		c.change(func() { c.logs[home].add(0) })
		stopped.Close()
		c.change(func() {
			c.createTopic()
			c.logs[home].add(1)
			c.logs[home].start = 1
			c.logs[home].add(2)
		})
		c.expect(running, 2)
		c.expect(c.start(2), 2)
	})
}

func TestSegmentsStayKnownWhenTheStartOfTheTopicMoves(t *testing.T) {
	for start, want := range map[int64][]int{2: {0, 1, 2, 3}, 3: {0, 1, 3}, 4: {0, 1}} {
		inCluster(t, func(t *testing.T, c *cluster) {
			b := c.start(1)
			c.change(func() { c.logs[home].add(0, 1) })
			b.Close()
			c.change(func() {
				c.logs[home].add(2, 3)
				c.logs[home].start = start
			})
			b = c.start(1)
			c.expect(b, want...)
			if warned := strings.Contains(b.logged.String(), "deleted before"); warned != (start > 2) {
				t.Errorf("with start %d the log says %q", start, b.logged.String())
			}
		})
	}
}

func TestRecordsThatCannotBeUsedAreSkippedAndReported(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		b := c.start(1)
		c.change(func() {
			c.logs[home].add(0)
			c.logs[home].appendValues(nil, []byte("hello"), []byte{1, 9, 0})
			c.logs[home].add(1)
		})
		c.expect(b, 0, 1)
		c.expectProblems(b, health.RemoteMetadataDamaged)
		c.change(func() { c.logs[(home+1)%testPartitions].add(2) })
		c.expect(b, 0, 1)
		c.expectProblems(b, health.RemoteMetadataDamaged, health.RemoteMetadataDamaged)
	})
}

func TestADamagedBatchIsNotSkipped(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		b := c.start(1)
		flip := func() { c.logs[home].batches[1][80] ^= 1 }
		c.change(func() {
			c.logs[home].add(0, 1, 2)
			flip()
		})
		afterRetries()
		c.expect(b, 0)
		time.Sleep(time.Minute)
		problems := b.board.Problems()
		if len(problems) != 1 || time.Since(problems[0].Since) < time.Minute {
			t.Errorf("got %v, want one problem that has lasted", problems)
		}
		c.change(flip)
		afterRetries()
		c.expect(b, 0, 1, 2)
		c.expectProblems(b)
	})
}

func TestAFailingPartitionDelaysNoOtherAndIdlingCostsLittle(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		b := c.start(1)
		other := &c.logs[(home+1)%testPartitions]
		c.change(func() { other.fault = kerr.KafkaStorageError })
		time.Sleep(time.Minute)
		began := time.Now()
		c.must(b.Add(t.Context(), segment(0, tiered.CopyStarted)))
		if time.Since(began) != 0 {
			t.Errorf("a write took %v", time.Since(began))
		}
		c.expectProblems(b, health.RemoteMetadataUnavailable)
		c.change(func() { other.fault = nil })
		time.Sleep(time.Minute)
		c.expectProblems(b)
		c.change(func() { clear(c.requests) })
		time.Sleep(time.Minute)
		c.change(func() {
			if len(c.requests) != 1 || c.requests[kmsg.Fetch] > 7 {
				t.Errorf("the requests of an idle minute are %v", c.requests)
			}
		})
	})
}

func TestAThrottledFetchIsWaitedOutAndIsNoProblem(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		c.throttledUntil = time.Now().Add(time.Minute)
		b := c.start(1)
		c.change(func() { c.logs[home].add(0) })
		time.Sleep(time.Minute - time.Second)
		c.change(func() {
			if n := c.requests[kmsg.Fetch]; n != 1 {
				t.Errorf("got %d Fetch requests during the throttle, want 1", n)
			}
		})
		c.expectProblems(b)
		afterRetries()
		c.expect(b, 0)
	})
}
