package fetch

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/protocol/record"
	"gregor/internal/protocol/wire"
	"gregor/internal/storage/log"
	"gregor/internal/storage/replica"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// consumer is a client with a fetch session for all partitions. It consumes one record per
// partition from each response. Every batch in these tests has one record.
type consumer struct {
	f     *fixture
	full  *kmsg.FetchRequest // the equivalent request without a session
	id    int32
	epoch int32
	moved []kmsg.FetchRequestTopicPartition
	told  map[int32]wire.FetchPartition // the last answer for each partition
}

func newConsumer(f *fixture, partitions int, version int16) *consumer {
	c := &consumer{f: f, full: fetchBody(0, make([]int64, partitions)...), told: map[int32]wire.FetchPartition{}}
	c.full.Version = version
	for i := range partitions {
		c.full.Topics[0].Partitions[i].CurrentLeaderEpoch = replica.NoEpoch
		c.seek(int32(i), 0)
	}
	c.id = c.poll().session
	c.poll()
	return c
}

func (c *consumer) seek(partition int32, offset int64) {
	p := &c.full.Topics[0].Partitions[partition]
	p.FetchOffset = offset
	c.moved = append(c.moved, *p)
}

// next returns the next request of the session.
func (c *consumer) next(maxWait time.Duration) *kmsg.FetchRequest {
	body := *c.full
	body.MaxWaitMillis = int32(maxWait.Milliseconds())
	body.SessionID = c.id
	body.SessionEpoch = c.epoch
	body.Topics = []kmsg.FetchRequestTopic{{Topic: "t", TopicID: testTopicID, Partitions: c.moved}}
	c.epoch++
	c.moved = nil
	return &body
}

func (c *consumer) take(r *testRequest) *testRequest {
	<-r.done
	for _, p := range r.all {
		c.told[p.Partition] = p
		if p.Records != nil {
			c.seek(p.Partition, c.full.Topics[0].Partitions[p.Partition].FetchOffset+1)
		}
	}
	return r
}

func (c *consumer) poll() *testRequest { return c.take(c.f.send(c.next(0))) }

// visits calls the given function, and returns the number of partition reads that it causes.
func (f *fixture) visits(do func()) int64 {
	count := &f.replica(0).Traffic().Fetches
	before := count.Load()
	do()
	return count.Load() - before
}

func TestSessionVisitsOnlyWhatHasChanged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, 100, []int32{1}, replica.Options{Nearest: func() bool { return true }})
		c := newConsumer(f, 100, testVersion)
		c.full.IsolationLevel = 1
		c.full.Rack = "near"
		c.full.MinBytes = int32(3 * len(oneBatch()))
		c.poll()
		visits := f.visits(func() {
			f.produce(7)
			r := f.send(c.next(time.Minute))
			f.produce(50)
			time.Sleep(time.Second)
			f.produce(7)
			r.expect("7: records, 50: records", time.Second)
		})
		if visits != 2 {
			t.Errorf("the request has visited %d partitions, want 2", visits)
		}
	})
}

func TestBacklogIsServedInTurnWithoutVisitingAllOfIt(t *testing.T) {
	const partitions = 60
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, partitions, []int32{1}, replica.Options{})
		c := newConsumer(f, partitions, testVersion)
		c.full.MaxBytes = 1
		for i := range int32(2 * partitions) {
			f.produce(i % partitions)
		}
		for i := range 2 * partitions {
			visits := f.visits(func() { c.poll().expect(fmt.Sprintf("%d: records", i%partitions), 0) })
			if most := int64(minFromBacklog + 3); i >= 2 && visits > most {
				t.Fatalf("request %d has visited %d partitions, want at most %d", i, visits, most)
			}
		}
	})
}

func TestUnusedSessionsGiveUpTheirWatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, 2, []int32{1}, replica.Options{})
		f.sessions.slots = 1
		c := newConsumer(f, 2, testVersion)
		f.produce(0)
		f.produce(0)
		if n := f.replica(0).Waiters(); n != 0 {
			t.Errorf("appends go on waking %d sessions without a request", n)
		}
		c.seek(0, 2)
		r := f.send(c.next(time.Hour))
		time.Sleep(2 * evictAfter)
		newConsumer(f, 1, testVersion)
		r.expect("", 2*evictAfter)
		if n := f.replica(1).Waiters(); n != 0 {
			t.Errorf("the evicted session has left %d waiters", n)
		}
	})
}

// Two batches are appended after a fetch has read a partition, but before it starts to wait. With
// no fetch waiting, the session stops watching that partition. The long poll must still count both
// batches toward MinBytes, and wake up at the third.
func TestLongPollWatchesWhatHasChangedBeforeIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, 1, []int32{1}, replica.Options{})
		body := newConsumer(f, 1, testVersion).next(time.Minute)
		body.MinBytes = int32(3 * len(oneBatch()))
		r := f.sendOn(&testRequest{beforeWait: func() {
			f.produce(0)
			f.produce(0)
		}}, body)
		time.Sleep(time.Second)
		f.produce(0)
		r.expect("0: records", time.Second)
	})
}

func TestPermissionThatEndsDuringALongPollYieldsNoRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, 1, []int32{1}, replica.Options{})
		r := f.send(newConsumer(f, 1, testVersion).next(time.Minute))
		r.denied = true
		f.produce(0)
		r.expect("0: TOPIC_AUTHORIZATION_FAILED", 0)
	})
}

// A long poll must notice records that are appended concurrently. The test uses synctest's fake
// clock, so time passes only if a long poll misses an append and sleeps.
func TestSessionMissesNoConcurrentAppend(t *testing.T) {
	const partitions, records = 3, 200
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, partitions, []int32{1}, replica.Options{})
		c := newConsumer(f, partitions, testVersion)
		var producers sync.WaitGroup
		defer producers.Wait()
		for range records {
			for i := range int32(partitions) {
				producers.Go(func() {
					if _, err := f.replica(i).Append(oneBatch(), 1, replica.NoEpoch, log.Client); err != nil {
						t.Error(err)
					}
				})
			}
			for got := 0; got < partitions; got += len(c.moved) {
				if r := c.take(f.send(c.next(time.Minute))); r.took > 0 {
					t.Fatalf("a long poll has waited for %v", r.took)
				}
			}
		}
	})
}

func TestIdlePartitionsAllocateNothingWithoutASession(t *testing.T) {
	const partitions = 200
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, partitions, []int32{1}, replica.Options{})
		f.sessions.slots = 0
		body := fetchBody(time.Millisecond, make([]int64, partitions)...)
		body.IsolationLevel = 1
		for _, epoch := range []int32{finalEpoch, initialEpoch} {
			body.SessionEpoch = epoch
			if n := testing.AllocsPerRun(10, func() { <-f.send(body).done }); n > 40 {
				t.Errorf("epoch %d: a long poll on %d partitions makes %v allocations, want at most 40", epoch, partitions, n)
			}
		}
	})
}

const historyPartitions = 4

// history generates a random sequence of changes to a broker and a consumer.
type history struct {
	*consumer
	rnd    *rand.Rand
	denied bool
	txn    [historyPartitions]int64 // the producer of the last transaction
}

// After each random event, the state that a consumer has built from incremental fetches must equal
// the response to a full fetch.
func TestSessionAgreesWithFullFetches(t *testing.T) {
	for seed := range kit.Seeds(12) {
		synctest.Test(t, func(t *testing.T) {
			config := replica.TopicConfig{Log: log.DefaultConfig(), MinInSyncReplicas: 1}
			config.Log.RetentionBytes = 0
			f := newFixture(t, historyPartitions, []int32{1, testFollower}, replica.Options{
				Inline:      true,
				Nearest:     func() bool { return true },
				TopicConfig: func(string, map[string]string) (replica.TopicConfig, error) { return config, nil },
			})
			f.publish(&metadata.RegisterBrokerRecord{BrokerID: 1, BrokerEpoch: 1})
			h := history{consumer: newConsumer(f, historyPartitions, 12+int16(seed%2)), rnd: rand.New(rand.NewPCG(seed, 0))}
			for step := range 400 {
				h.step()
				if err := h.compare(); err != nil {
					t.Fatalf("seed %d, step %d: %v", seed, step, err)
				}
			}
		})
	}
}

func (h *history) oneIn(n int) bool { return h.rnd.IntN(n) == 0 }

// step makes random changes to the consumer and the broker. Half of the time, the broker changes
// during a fetch. That fetch has a small MaxBytes, and may exceed its quota or lose its connection.
func (h *history) step() {
	h.changeConsumer()
	if h.oneIn(2) {
		h.changeBroker()
		return
	}
	body := h.next(time.Second)
	body.MaxBytes = 1 + h.rnd.Int32N(300)
	body.MinBytes = h.rnd.Int32N(200)
	r := h.f.sendOn(&testRequest{denied: h.denied, overQuota: h.oneIn(4)}, body)
	h.changeBroker()
	h.changeBroker()
	if r.closed != nil && h.oneIn(4) {
		r.closed()
	}
	h.take(r)
}

func (h *history) changeConsumer() {
	h.denied = h.oneIn(30)
	switch h.rnd.IntN(16) {
	case 0:
		h.full.IsolationLevel ^= 1
	case 1:
		h.full.Rack = []string{"", "near"}[h.rnd.IntN(2)]
	case 2, 3, 4:
		p := h.f.replica(h.rnd.Int32N(historyPartitions))
		h.seek(p.Index(), p.Log().HighWatermark())
	}
}

// changeBroker makes a random change on the broker. It ignores errors: if the broker is currently a
// follower, it refuses some changes, which is harmless.
func (h *history) changeBroker() {
	f := h.f
	p := f.replica(h.rnd.Int32N(historyPartitions))
	switch h.rnd.IntN(14) {
	case 0, 1, 2:
		_, _ = p.Append(oneBatch(), 1, replica.NoEpoch, log.Client)
	case 3:
		_, _ = p.AppendMarker(log.Marker{ProducerID: h.txn[p.Index()]}, replica.NoEpoch)
	case 4:
		h.txn[p.Index()]++
		b := record.NewBuilder(record.BuilderOptions{Transactional: true, Producer: &record.Producer{ID: h.txn[p.Index()]}})
		b.Append(time.Now().UnixMilli(), nil, nil)
		_, _ = p.Append(b.Build(), 1, replica.NoEpoch, log.Client)
	case 5:
		p.DeleteRecords(-1, 0, func(int64, error) {})
	case 6:
		_, _ = p.Log().DeleteOldSegments(context.Background())
	case 7:
		f.publish(&metadata.RegisterBrokerRecord{
			BrokerID: testFollower, BrokerEpoch: followerEpoch, Rack: new("near"), Fenced: h.oneIn(2),
			EndPoints: []metadata.RecordEndpoint{{Name: "PLAINTEXT"}},
		})
	case 8, 9:
		h.changePartition(p.Index())
	case 10:
		if h.oneIn(8) {
			h.createTopicAgain()
		}
	default:
		follower := &replica.ReplicaRead{ID: testFollower, BrokerEpoch: followerEpoch}
		_, _ = p.Read(replica.ReadOptions{
			Offset: p.Log().EndOffset(), LeaderEpoch: replica.NoEpoch, LastFetchedEpoch: replica.NoEpoch, Replica: follower,
		})
	}
}

// changePartition changes the ISR, and perhaps the leader.
func (h *history) changePartition(index int32) {
	old := h.f.image.Partition("t", index)
	r := &metadata.PartitionRecord{
		TopicID: h.f.replica(index).TopicID(), PartitionID: index, Replicas: old.Replicas, ISR: old.Replicas[:1+h.rnd.IntN(2)],
		Leader: 1, LeaderEpoch: old.LeaderEpoch, PartitionEpoch: old.PartitionEpoch + 1,
	}
	if h.oneIn(3) {
		r.Leader = slices.Max(r.ISR)
	}
	if r.Leader != old.Leader || h.oneIn(3) {
		r.LeaderEpoch++
	}
	h.f.publish(r)
}

func (h *history) createTopicAgain() {
	id := h.f.replica(0).TopicID()
	h.f.publish(&metadata.RemoveTopicRecord{TopicID: id})
	id[1] ^= 1
	h.f.createTopic(id, historyPartitions, []int32{1, testFollower})
}

func (h *history) compare() error {
	synctest.Wait() // retention may be due at this very moment, and must not run between the two fetches
	full := h.f.sendOn(&testRequest{denied: h.denied}, h.full)
	// Keep only the offsets from earlier responses. An incremental response must repeat errors,
	// records and the preferred read replica every time.
	for partition, p := range h.told {
		p.ErrorCode = 0
		p.Records = nil
		p.PreferredReadReplica = -1
		h.told[partition] = p
	}
	h.take(h.f.sendOn(&testRequest{denied: h.denied}, h.next(0)))
	for _, p := range full.all {
		if got, want := describe(h.told[p.Partition]), describe(p); got != want {
			return fmt.Errorf("partition %d: the session knows %s, want %s", p.Partition, got, want)
		}
	}
	return nil
}

func describe(p wire.FetchPartition) string {
	return fmt.Sprintf("{error %d, start %d, stable %d, high watermark %d, preferred %d, records %t}",
		p.ErrorCode, p.LogStartOffset, p.LastStableOffset, p.HighWatermark, p.PreferredReadReplica, p.Records != nil)
}
