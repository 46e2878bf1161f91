package fetch

import (
	"context"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/storage/log/logtest"
	"gregor/internal/storage/replica"
	"gregor/internal/storage/replica/fetcher"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const farAway = 30 * time.Millisecond

var (
	smallBatch = logtest.Batch("a")
	largeBatch = logtest.Batch(strings.Repeat("a", 10_000))
)

// smallLimits returns a follower's options with a hundredth of the usual limits of a fetch.
func smallLimits() replica.Options {
	return replica.Options{Fetching: func() fetcher.Config {
		c := fetcher.DefaultConfig()
		c.MaxBytes = 10 * int32(len(largeBatch))
		c.PartitionMax = int32(len(largeBatch))
		return c
	}}
}

// meanCommit runs producers that pause for up to the given time, and returns the mean time of their
// commits.
func (p *pair) meanCommit(producers int, pause, during time.Duration) time.Duration {
	var total, commits atomic.Int64
	var wg sync.WaitGroup
	end := time.Now().Add(during)
	for i := range producers {
		random := rand.New(rand.NewPCG(uint64(i), 0))
		wg.Go(func() {
			for time.Now().Before(end) {
				time.Sleep(time.Duration(random.Int64N(int64(pause))))
				total.Add(int64(p.commit(random.Int32N(max(p.partitions, 1)), smallBatch)))
				commits.Add(1)
			}
		})
	}
	wg.Wait()
	return time.Duration(total.Load() / commits.Load())
}

func TestCommitTakesOneRoundTripUnderAnyLoad(t *testing.T) {
	for _, c := range []struct {
		roundTrip time.Duration
		producers int
		most      float64
	}{{farAway, 1, 1.001}, {farAway, 50, 1.05}, {farAway, 500, 1.05}, {10 * farAway, 50, 1.05}, {2 * time.Millisecond, 50, 1.15}} {
		synctest.Test(t, func(t *testing.T) {
			p := newPair(t, pairOptions{roundTrip: c.roundTrip, partitions: 20})
			before, _ := p.traffic()
			trips := p.trips(p.meanCommit(c.producers, c.roundTrip, 20*c.roundTrip))
			if trips > c.most {
				t.Errorf("%d producers at %v: a commit takes %.2f round trips, want at most %.2f", c.producers, c.roundTrip, trips, c.most)
			}
			if after, _ := p.traffic(); after-before > 23*32 {
				t.Errorf("%d producers at %v: %d responses in 20 round trips", c.producers, c.roundTrip, after-before)
			}
		})
	}
}

func TestLeaderWithoutStreamsGetsKafkasExchange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t, pairOptions{roundTrip: farAway, partitions: 20, lacksStreams: true})
		before, _ := p.traffic()
		trips := p.trips(p.meanCommit(50, farAway, 20*farAway))
		if after, _ := p.traffic(); trips < 1.3 || trips > 2 || after-before > 24 {
			t.Errorf("a commit takes %.2f round trips, with %d responses in 20 round trips", trips, after-before)
		}
	})
}

// On a short link, a record costs one response, and its high watermark none.
func TestNearFollowerKeepsOneRequestWaiting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t, pairOptions{roundTrip: 100 * time.Microsecond})
		before, _ := p.traffic()
		for range 100 {
			p.commit(0, smallBatch)
			time.Sleep(time.Millisecond)
		}
		if after, _ := p.traffic(); after-before != 100 {
			t.Errorf("%d responses for 100 records", after-before)
		}
	})
}

func TestFollowerLearnsOfACommitAtOnce(t *testing.T) {
	for _, o := range []pairOptions{
		{roundTrip: farAway},
		{roundTrip: 100 * time.Microsecond, leader: replica.Options{Nearest: func() bool { return true }}},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := newPair(t, o)
			for offset := range int64(5) {
				p.write(0, smallBatch)
				time.Sleep(o.roundTrip * 16 / 10)
				if got := p.copyOf(0).HighWatermark(); got != offset+1 {
					t.Errorf("1.6 round trips of %v after record %d, the follower's high watermark is %d", o.roundTrip, offset, got)
				}
				time.Sleep(o.roundTrip + time.Duration(offset)*300*time.Millisecond)
			}
		})
	}
}

func TestIdleStreamIsQuiet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := fetcher.DefaultConfig()
		config.WaitIsDefault = true
		p := newPair(t, pairOptions{roundTrip: farAway, follower: replica.Options{Fetching: func() fetcher.Config { return config }}})
		p.commit(0, smallBatch)
		before, _ := p.traffic()
		time.Sleep(10 * time.Minute)
		if after, _ := p.traffic(); after-before < 55 || after-before > 65 {
			t.Errorf("%d responses in ten idle minutes, want one in ten seconds", after-before)
		}
		if trips := p.trips(p.meanCommit(50, farAway, 3*farAway)); trips > 1.05 {
			t.Errorf("after the idle time a commit takes %.2f round trips", trips)
		}
	})
}

func TestCopyFillsTheWindowAndNoMore(t *testing.T) {
	const batches = 200
	for _, partitions := range []int32{1, 20} {
		synctest.Test(t, func(t *testing.T) {
			p := newPair(t, pairOptions{roundTrip: farAway, partitions: partitions, follower: smallLimits()})
			for i := range int32(batches) {
				p.write(i%partitions, largeBatch)
			}
			var took time.Duration
			for i := range partitions {
				took += p.catchUp(i)
			}
			if trips := p.trips(took); trips > batches/10+2 {
				t.Errorf("%d partitions: %.1f round trips for %d windows", partitions, trips, batches/10)
			}
			if _, sent := p.traffic(); sent != batches*len(largeBatch) || p.mostOnWay != 10*len(largeBatch) {
				t.Errorf("%d partitions: %d batches were sent, up to %d at a time",
					partitions, sent/len(largeBatch), p.mostOnWay/len(largeBatch))
			}
		})
	}
}

// Under steady writes, each position that a follower sends is a round trip behind the leader.
func TestFollowerStaysInSyncUnderSteadyWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var proposals atomic.Int32
		p := newPair(t, pairOptions{roundTrip: farAway, leader: replica.Options{
			LagTime: func() time.Duration { return time.Second },
			Alter: func(context.Context, *kmsg.AlterPartitionRequest, func(*kmsg.AlterPartitionResponse, error)) {
				proposals.Add(1)
			},
		}})
		for range 3000 {
			p.write(0, smallBatch)
			time.Sleep(time.Millisecond)
		}
		if proposals.Load() > 0 {
			t.Error("the leader wants to shrink the ISR")
		}
	})
}

func TestSentRecordsAreNotCommitted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t, pairOptions{roundTrip: farAway})
		for range 100 {
			p.write(0, smallBatch)
			time.Sleep(time.Millisecond)
			if committed, copied := p.replica(0).Log().HighWatermark(), p.copyOf(0).EndOffset(); committed > copied {
				t.Fatalf("%d records are committed, but the follower has %d", committed, copied)
			}
		}
	})
}

// Whatever happens to one answer in the middle of a window, the follower omits no record.
func TestFollowerOmitsNothingAfterAnAnswerThatItDidNotAppend(t *testing.T) {
	for name, spoil := range map[string]func(*kmsg.FetchResponseTopicPartition){
		"damaged":       func(a *kmsg.FetchResponseTopicPartition) { a.RecordBatches[len(a.RecordBatches)-1]++ },
		"cut short":     func(a *kmsg.FetchResponseTopicPartition) { a.RecordBatches = a.RecordBatches[:100] },
		"a later epoch": func(a *kmsg.FetchResponseTopicPartition) { a.RecordBatches[15]++ },
		"an error":      func(a *kmsg.FetchResponseTopicPartition) { a.ErrorCode = kerr.NotLeaderForPartition.Code },
		"out of range":  func(a *kmsg.FetchResponseTopicPartition) { a.ErrorCode = kerr.OffsetOutOfRange.Code },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newPair(t, pairOptions{roundTrip: farAway, follower: smallLimits()})
				answers := 0
				p.tamperWith(func(resp *kmsg.FetchResponse) {
					if len(resp.Topics) > 0 && len(resp.Topics[0].Partitions[0].RecordBatches) > 0 {
						answers++
						if answers == 15 {
							spoil(&resp.Topics[0].Partitions[0])
						}
					}
				})
				for range 50 {
					p.write(0, largeBatch)
				}
				if trips := p.trips(p.catchUp(0)); trips > 10 {
					t.Errorf("five windows take %.1f round trips", trips)
				}
				if _, sent := p.traffic(); sent > 61*len(largeBatch) {
					t.Errorf("%d batches were sent, want at most one window twice", sent/len(largeBatch))
				}
			})
		})
	}
}

func TestStreamSurvivesALostConnectionInTheMiddleOfAWindow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t, pairOptions{roundTrip: farAway, follower: smallLimits()})
		for range 100 {
			p.write(0, largeBatch)
		}
		for range 3 {
			time.Sleep(farAway * 11 / 4)
			p.breakLink()
		}
		p.catchUp(0)
		time.Sleep(2 * farAway)
		if sessions := p.Sessions(); len(sessions) != 1 {
			t.Errorf("the leader has %d sessions", len(sessions))
		}
	})
}

func TestFlushedTopicIsConfirmedAfterItsSyncAndDelaysNoOther(t *testing.T) {
	const syncTime = 100 * time.Millisecond
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t, pairOptions{roundTrip: farAway, partitions: 2})
		p.commit(0, smallBatch)
		p.commit(1, smallBatch)
		flushing := *p.copyOf(0).Config()
		flushing.FlushMessages = 1
		p.copyOf(0).SetConfig(&flushing)
		p.commit(0, smallBatch)
		p.syncTime.Store(int64(syncTime))
		var wg sync.WaitGroup
		for range 200 {
			wg.Go(func() {
				if took := p.commit(0, smallBatch); took < farAway+syncTime || took > farAway*11/10+2*syncTime {
					t.Errorf("a flushed record takes %v, want a round trip and one or two syncs", took)
				}
			})
			wg.Go(func() {
				if trips := p.trips(p.commit(1, smallBatch)); trips > 1.1 {
					t.Errorf("a record of another partition takes %.2f round trips", trips)
				}
			})
			time.Sleep(3 * time.Millisecond)
			if committed, synced := p.replica(0).Log().HighWatermark(), p.copyOf(0).RecoveryPoint(); committed > synced {
				t.Fatalf("%d records are committed, but the follower has synced %d", committed, synced)
			}
		}
		wg.Wait()
		// A new session must not confirm records that still wait for their sync.
		p.write(0, smallBatch)
		time.Sleep(farAway)
		p.breakLink()
		time.Sleep(syncTime * 3 / 4)
		if committed, synced := p.replica(0).Log().HighWatermark(), p.copyOf(0).RecoveryPoint(); committed > synced {
			t.Fatalf("after a new connection %d records are committed, but the follower has synced %d", committed, synced)
		}
		p.write(0, smallBatch)
		p.catchUp(0)
	})
}

func TestThrottlesHoldInAStream(t *testing.T) {
	const seconds = 40
	throttled := topicWith(func(c *replica.TopicConfig) {
		c.LeaderThrottled.All = true
		c.FollowerThrottled.All = true
	})
	for name, c := range map[string]struct {
		batchesPerSecond int
		onLeader         bool
	}{"leader": {20, true}, "leader, tight": {1, true}, "follower": {50, false}, "follower, tight": {2, false}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				rate := c.batchesPerSecond * len(largeBatch)
				o := pairOptions{roundTrip: farAway, isr: []int32{1}, follower: smallLimits()}
				rates := replica.DefaultRates()
				limited := &o.follower
				rates.Follower = int64(rate)
				if c.onLeader {
					limited = &o.leader
					rates.Leader = int64(rate)
				}
				limited.TopicConfig = throttled
				limited.Rates = func() replica.Rates { return rates }
				p := newPair(t, o)
				// A follower that may join the ISR would hold the high watermark back, and not lag.
				p.publish(&metadata.FenceBrokerRecord{ID: testFollower, Epoch: followerEpoch})
				for range 2 * seconds * c.batchesPerSecond {
					p.write(0, largeBatch)
				}
				time.Sleep(seconds * time.Second)
				_, sent := p.traffic()
				copied := int(p.copyOf(0).EndOffset()) * len(largeBatch)
				if sent > rate*seconds*115/100 || copied < rate*seconds*85/100 {
					t.Errorf("with a limit of %d bytes a second, %d were sent and %d appended", rate, sent/seconds, copied/seconds)
				}
				p.mu.Lock()
				defer p.mu.Unlock()
				if name == "follower, tight" && p.mostOnWay > len(largeBatch) {
					t.Errorf("%d batches were on their way at once, want 1", p.mostOnWay/len(largeBatch))
				}
			})
		})
	}
}

// The follower must truncate or restart a log on a slow disk. Meanwhile it goes on confirming the
// records of another partition.
func TestFollowerDoesNotWaitForTheSyncsOfAnotherPartition(t *testing.T) {
	const syncTime = 500 * time.Millisecond
	for name, disturb := range map[string]func(*pair){
		"truncation": func(p *pair) {
			if _, err := p.copyOf(0).AppendAt(logtest.BatchAt(time.Now().UnixMilli(), "never committed"), testEpoch, 1); err != nil {
				p.t.Fatal(err)
			}
		},
		"restart":                func(p *pair) { p.skipTo(3) },
		"restart within a batch": func(p *pair) { p.skipTo(2) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newPair(t, pairOptions{roundTrip: farAway, partitions: 2})
				p.commit(0, smallBatch)
				p.commit(1, smallBatch)
				p.breakLink()
				disturb(p)
				p.publish(&metadata.PartitionChangeRecord{TopicID: testTopicID, Leader: 1, LeaderRecoveryState: -1})
				p.write(0, smallBatch)
				p.syncTime.Store(int64(syncTime))
				began := time.Now()
				for l := p.replica(0).Log(); l.HighWatermark() < l.EndOffset() && time.Since(began) < 40*syncTime; {
					if trips := p.trips(p.commit(1, smallBatch)); trips > 3 {
						t.Fatalf("a record of another partition takes %.1f round trips", trips)
					}
				}
				if time.Since(began) < syncTime {
					t.Error("the follower needed no sync, so this test shows nothing")
				}
				p.catchUp(0)
			})
		})
	}
}

// skipTo appends offsets 1 and 2 to the leader's partition 0 in one batch, and deletes the records
// below an offset.
func (p *pair) skipTo(start int64) {
	p.write(0, logtest.Batch("b", "c"))
	l := p.replica(0).Log()
	l.SetHighWatermark(start)
	if err := l.SetStartOffset(start); err != nil {
		p.t.Fatal(err)
	}
}

// Compaction leaves gaps between batches and at the ends of segments. They must neither be taken
// for omitted records, nor interrupt the stream.
func TestStreamCrossesTheGapsOfACompactedLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := pairOptions{roundTrip: farAway, follower: smallLimits()}
		o.leader.TopicConfig = topicWith(func(c *replica.TopicConfig) { c.Log.SegmentBytes = 3 * len(largeBatch) })
		p := newPair(t, o)
		for i := range int64(50) {
			b := slices.Clone(largeBatch)
			b.SetBaseOffset(i * 7)
			b.SetLeaderEpoch(testEpoch)
			if _, err := p.replica(0).Log().AppendFollower(b); err != nil {
				t.Fatal(err)
			}
		}
		p.write(0, largeBatch)
		p.catchUp(0)
		if _, sent := p.traffic(); sent != 51*len(largeBatch) {
			t.Errorf("%d batches were sent, want each of 51 once", sent/len(largeBatch))
		}
	})
}

// DeleteRecords waits for the follower's log start. With tiered storage, the follower must have
// saved that offset before it confirms it.
func TestFollowerConfirmsANewLogStartAtOnceUnlessItMustSaveIt(t *testing.T) {
	const syncTime = 10 * farAway
	for _, isTiered := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			p := newPair(t, pairOptions{roundTrip: farAway})
			p.commit(0, smallBatch)
			p.commit(0, smallBatch)
			if isTiered {
				if err := p.copyOf(0).DoubtStart(); err != nil {
					t.Fatal(err)
				}
			}
			p.syncTime.Store(int64(syncTime))
			result := make(chan error, 1)
			took := p.timeOf(func() {
				p.replica(0).DeleteRecords(1, time.Minute, func(_ int64, err error) { result <- err })
				if err := <-result; err != nil {
					t.Error(err)
				}
			})
			if isTiered && took < syncTime || !isTiered && p.trips(took) > 1.1 {
				t.Errorf("tiered: %v: DeleteRecords takes %v", isTiered, took)
			}
		})
	}
}
