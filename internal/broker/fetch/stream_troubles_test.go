package fetch

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/metadata"
	"gregor/internal/storage/replica"
	"gregor/internal/storage/replica/fetcher"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestWaitingRequestsGetTheFollowersNewBrokerEpoch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var epoch atomic.Int64
		epoch.Store(followerEpoch)
		p := newPair(t, pairOptions{roundTrip: farAway, follower: replica.Options{BrokerEpoch: epoch.Load}})
		epoch.Add(1)
		p.publish(&metadata.RegisterBrokerRecord{BrokerID: testFollower, BrokerEpoch: followerEpoch + 1})
		p.tamperWith(func(resp *kmsg.FetchResponse) {
			if len(resp.Topics) > 0 && resp.Topics[0].Partitions[0].ErrorCode != 0 {
				t.Errorf("error %d, although the leader knows the new epoch", resp.Topics[0].Partitions[0].ErrorCode)
			}
		})
		p.fixture.follower.Tick() // The follower sends a fetch with the new epoch.
		time.Sleep(farAway)
		p.commit(0, smallBatch)
	})
}

func TestEachFlushIsConfirmedAtOnce(t *testing.T) {
	const syncTime = 5 * time.Millisecond
	synctest.Test(t, func(t *testing.T) {
		flushing := replica.Options{TopicConfig: topicWith(func(c *replica.TopicConfig) { c.Log.FlushMessages = 1 })}
		p := newPair(t, pairOptions{roundTrip: farAway, partitions: 5, follower: flushing})
		for i := range p.partitions {
			p.commit(i, smallBatch)
		}
		time.Sleep(5 * farAway)
		p.syncTime.Store(int64(syncTime))
		var wg sync.WaitGroup
		for i := range p.partitions {
			wg.Go(func() {
				if took := p.commit(i, smallBatch); took > farAway+2*syncTime {
					t.Errorf("partition %d takes %v, want a round trip and a sync", i, took)
				}
			})
			time.Sleep(time.Millisecond)
		}
		wg.Wait()
	})
}

// closedThrottle returns the options of a leader that sends next to nothing to a lagging follower.
func closedThrottle() replica.Options {
	rates := replica.DefaultRates()
	rates.Leader = 1
	return replica.Options{
		Rates:       func() replica.Rates { return rates },
		TopicConfig: topicWith(func(c *replica.TopicConfig) { c.LeaderThrottled.All = true }),
	}
}

func TestThrottledPartitionIsNotReadForEachResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t, pairOptions{roundTrip: farAway, partitions: 51, isr: []int32{1}, leader: closedThrottle()})
		p.publish(&metadata.PartitionChangeRecord{TopicID: testTopicID, Leader: -2, ISR: []int32{1, testFollower}, LeaderRecoveryState: -1})
		p.commit(0, largeBatch)
		for i := range int32(50) {
			p.write(i+1, smallBatch)
		}
		p.partitions = 1
		reads := &p.replica(0).Traffic().Fetches
		before := reads.Load()
		p.meanCommit(50, farAway, time.Second)
		if got := reads.Load() - before; got > 5000 {
			t.Errorf("%d reads in a second, want 50 for each throttled partition, and one for each response", got)
		}
	})
}

func TestAppendToAThrottledPartitionCausesNoResponse(t *testing.T) {
	for _, lacksStreams := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			p := newPair(t, pairOptions{roundTrip: farAway, isr: []int32{1}, leader: closedThrottle(), lacksStreams: lacksStreams})
			p.publish(&metadata.FenceBrokerRecord{ID: testFollower, Epoch: followerEpoch})
			p.write(0, largeBatch)
			time.Sleep(time.Second)
			before, _ := p.traffic()
			for range 1000 {
				p.write(0, smallBatch)
				time.Sleep(time.Millisecond)
			}
			if after, _ := p.traffic(); after-before > 10 {
				t.Errorf("without a stream %t: %d empty responses in a second", lacksStreams, after-before)
			}
		})
	}
}

// A read below replica.fetch.min.bytes is dropped, and repeated after the long poll.
func TestThrottleCountsOnlyRecordsThatAreSent(t *testing.T) {
	const limit, seconds = 10_000, 60
	for _, lacksStreams := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			rates := replica.DefaultRates()
			rates.Leader = limit
			o := pairOptions{roundTrip: farAway, isr: []int32{1}, leader: closedThrottle(), lacksStreams: lacksStreams}
			o.leader.Rates = func() replica.Rates { return rates }
			o.follower.Fetching = func() fetcher.Config {
				c := fetcher.DefaultConfig()
				c.PartitionMax = int32(len(largeBatch))
				c.MinBytes = 5 * c.PartitionMax
				return c
			}
			p := newPair(t, o)
			p.publish(&metadata.FenceBrokerRecord{ID: testFollower, Epoch: followerEpoch})
			for range 200 {
				p.write(0, largeBatch)
			}
			time.Sleep(seconds * time.Second)
			if _, bytes := p.traffic(); bytes/seconds < limit*8/10 || bytes/seconds > limit*12/10 {
				t.Errorf("without a stream %t: %d bytes in a second, want about %d", lacksStreams, bytes/seconds, limit)
			}
		})
	}
}

// The follower lacks a segment, and the leader's throttle answers without records.
func TestFollowerWithAHoleWaitsQuietlyForAThrottle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := pairOptions{roundTrip: 100 * time.Microsecond, partitions: 2, leader: closedThrottle()}
		o.follower.TopicConfig = topicWith(func(c *replica.TopicConfig) { c.Log.SegmentBytes = len(largeBatch) })
		p := newPair(t, o)
		for range 5 {
			p.commit(0, largeBatch)
		}
		time.Sleep(time.Second)
		p.restartFollower(func(disk *vfstest.Mem) {
			p.publish(&metadata.PartitionChangeRecord{TopicID: testTopicID, Leader: 1, ISR: []int32{1}, LeaderRecoveryState: -1})
			if err := disk.Remove("/data/t-0/00000000000000000001.log"); err != nil {
				t.Fatal(err)
			}
		})
		before, _ := p.traffic()
		time.Sleep(time.Second)
		after, _ := p.traffic()
		if _, hasHole := p.copyOf(0).Hole(); !hasHole || after-before > 10 {
			t.Errorf("has a hole: %v, with %d responses in a second", hasHole, after-before)
		}
		p.until("the hole is filled", func() bool {
			_, hasHole := p.copyOf(0).Hole()
			return !hasHole
		})
		p.catchUp(0)
	})
}
