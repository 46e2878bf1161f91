package fetch

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
	"gregor/internal/storage/replica"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// forEachSender runs a test under synctest for a consumer, a read_committed consumer and a
// follower, each with and without a fetch session.
//
// The test's ask function sends a Fetch with a maximum wait of one second. It takes one offset per
// partition, and its maxBytes applies to each partition.
func forEachSender(t *testing.T, segmentBytes int, test func(f *fixture, ask func(minBytes, maxBytes int, offsets ...int64) *testRequest)) {
	for _, sender := range []string{"consumer", "read_committed", "follower"} {
		for _, inSession := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, session %v", sender, inSession), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					replicas := []int32{1}
					if sender == "follower" {
						replicas = append(replicas, testFollower)
					}
					cfg := log.DefaultConfig()
					cfg.SegmentBytes = segmentBytes
					f := newFixture(t, 2, replicas, replica.Options{
						TopicConfig: func(string, map[string]string) (replica.TopicConfig, error) {
							return replica.TopicConfig{Log: cfg, MinInSyncReplicas: 1}, nil
						},
					})
					test(f, func(minBytes, maxBytes int, offsets ...int64) *testRequest {
						body := bodyOf(sender, minBytes, maxBytes, offsets...)
						if inSession {
							first := bodyOf(sender, 0, maxBytes, offsets...)
							first.SessionEpoch = initialEpoch
							body.SessionID = f.send(first).session
							body.SessionEpoch = 1
						}
						return f.send(body)
					})
				})
			})
		}
	}
}

func bodyOf(sender string, minBytes, maxBytes int, offsets ...int64) *kmsg.FetchRequest {
	body := fetchBody(time.Second, offsets...)
	switch sender {
	case "follower":
		body = followerBody(0, finalEpoch, time.Second, offsets...)
	case "read_committed":
		body.IsolationLevel = 1
	}
	body.MinBytes = int32(minBytes)
	for i := range offsets {
		body.Topics[0].Partitions[i].PartitionMaxBytes = int32(maxBytes)
	}
	return body
}

func (f *fixture) produceMany(partition int32, batches int) {
	for range batches {
		f.produce(partition)
	}
}

func TestMinBytesAreCountedExactly(t *testing.T) {
	size := len(oneBatch())
	forEachSender(t, 1<<20, func(f *fixture, ask func(int, int, ...int64) *testRequest) {
		f.produceMany(0, 150)
		// The log caches file positions only for its newest batches, so also fetch from far behind
		// the log end.
		for _, behind := range []int{0, 1, 100} {
			offsets := []int64{f.replica(0).Log().EndOffset() - int64(behind), f.replica(1).Log().EndOffset()}
			enough := ask((behind+41)*size, testMaxBytes, offsets...)
			oneByteShort := ask((behind+41)*size+1, testMaxBytes, offsets...)
			f.produceMany(0, 40)
			f.produce(1)
			enough.expect("0: records, 1: records", 0)
			oneByteShort.expect("0: records, 1: records", time.Second)
		}
	})
}

func TestOnlyTheLastSegmentIsWorthWaitingFor(t *testing.T) {
	size := len(oneBatch())
	forEachSender(t, 10*size, func(f *fixture, ask func(int, int, ...int64) *testRequest) {
		f.produceMany(0, 19)
		ask(5*size, 2*size, 0).expect("0: records", 0)
		ask(5*size, testMaxBytes, 9).expect("0: records", 0)
		ask(5*size, 2*size, 10).expect("0: records", time.Second)
		// Two whole batches fit, which is one byte less than the minimum. The fetch must return at
		// once anyway, because Kafka would fill that byte with a partial batch.
		ask(2*size+1, 2*size+1, 10).expect("0: records", 0)
		waiting := ask(100*size, testMaxBytes, 19)
		f.produceMany(0, 2)
		waiting.expect("0: records", 0)
	})
}

func TestMinBytesCountOnlyStableRecordsForReadCommitted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, 1, []int32{1}, replica.Options{})
		f.produceMany(0, 2)
		b := record.NewBuilder(record.BuilderOptions{Transactional: true, Producer: &record.Producer{ID: 7}})
		b.Append(time.Now().UnixMilli(), nil, []byte("open"))
		if _, err := f.replica(0).Append(b.Build(), 1, replica.NoEpoch, log.Coordinator); err != nil {
			t.Fatal(err)
		}
		f.produceMany(0, 100)
		body := bodyOf("read_committed", len(oneBatch())+1, testMaxBytes, 1)
		f.send(body).expect("0: records", time.Second)
		waiting := f.send(body)
		if _, err := f.replica(0).AppendMarker(log.Marker{ProducerID: 7, Commit: true}, replica.NoEpoch); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		waiting.expect("0: records", 0)
	})
}

func TestPollEndsWhenItsOffsetIsTruncatedAway(t *testing.T) {
	forEachSender(t, 1<<20, func(f *fixture, ask func(int, int, ...int64) *testRequest) {
		f.produceMany(0, 5)
		waiting := ask(1, testMaxBytes, f.replica(0).Log().EndOffset())
		if err := f.replica(0).Log().TruncateTo(0); err != nil {
			f.t.Fatal(err)
		}
		f.produce(0)
		waiting.expect("0: OFFSET_OUT_OF_RANGE", 0)
	})
}
