package broker

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/broker/response"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/replica"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// searchResult counts the outcomes of one request's offset lookups, and records how long they took.
type searchResult struct {
	found, timedOut, refused int
	took                     time.Duration
}

// searchFor submits a request with one offset lookup per partition. Each lookup takes one second
// and ignores the request's timeout.
func searchFor(q *searchQueue, partitions int, timeout time.Duration) <-chan searchResult {
	answers := make([]offsetAnswer, partitions)
	searches := make([]remoteSearch, partitions)
	for i := range searches {
		answers[i] = response.ListOffsetsError(0, kerr.RequestTimedOut.Code)
		searches[i].answer = &answers[i]
		searches[i].find = func(context.Context) offsetAnswer {
			time.Sleep(time.Second)
			return offsetAnswer{}
		}
	}
	began := time.Now()
	done := make(chan searchResult, 1)
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	q.run(ctx, searches, func() {
		cancel()
		codes := map[int16]int{}
		for _, a := range answers {
			codes[a.ErrorCode]++
		}
		done <- searchResult{codes[0], codes[kerr.RequestTimedOut.Code], codes[kerr.KafkaStorageError.Code], time.Since(began)}
		close(done)
	})
	synctest.Wait()
	return done
}

// The queue for remote offset lookups has two workers and room for two requests. It alternates
// between the requests, and refuses a third. A request that times out keeps the results of its
// finished lookups.
func TestSearchQueueIsFairAndBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := &searchQueue{limits: func() (int, int) { return 2, 2 }}
		q.start = func(f func()) bool {
			go f()
			return true
		}
		expect := func(what string, done <-chan searchResult, want searchResult) {
			t.Helper()
			if got := <-done; got != want {
				t.Errorf("%s: %+v, want %+v", what, got, want)
			}
		}
		large := searchFor(q, 1000, 4500*time.Millisecond)
		small := searchFor(q, 1, time.Minute)
		expect("a third request", searchFor(q, 3, time.Minute), searchResult{refused: 3})
		expect("the small request", small, searchResult{found: 1, took: 2 * time.Second})
		expect("the large request", large, searchResult{found: 7, timedOut: 993, took: 4500 * time.Millisecond})
		time.Sleep(time.Minute)
		expect("a later request", searchFor(q, 4, time.Minute), searchResult{found: 4, took: 2 * time.Second})
		synctest.Wait()
		if q.workers != 0 || q.requests != 0 || q.expired.Load() != 993 {
			t.Errorf("%d workers and %d requests are left, and %d searches expired; want 0, 0 and 993",
				q.workers, q.requests, q.expired.Load())
		}
	})
}

// recentTime is a timestamp that is later than all records in the fake remote store.
const recentTime = 1000

// searchedTier fakes the lookup of offsets by timestamp in tiered storage. The lookup returns
// offset 7 for partition 0, fails for partition 1, and hangs for all other partitions.
type searchedTier struct {
	replica.Tier // for the methods that ListOffsets does not use
	hangs        chan struct{}
}

func (tier searchedTier) OffsetForTimestamp(ctx context.Context, l *log.Log, timestamp int64) (int64, int64, int32, error) {
	if timestamp >= recentTime {
		return -1, -1, -1, nil
	}
	if ctx.Err() != nil {
		return -1, -1, -1, ctx.Err()
	}
	switch l.Partition() {
	case 0:
		return 7, timestamp, 0, nil
	case 1:
		return -1, -1, -1, fmt.Errorf("a damaged index: %w", log.ErrCorrupt)
	}
	tier.hangs <- struct{}{}
	<-ctx.Done()
	return -1, -1, -1, ctx.Err()
}

// listByTime returns a ListOffsets request that looks up a timestamp in the given partitions of
// topic "t".
func listByTime(version int16, timeoutMs int32, partitions ...int32) *kmsg.ListOffsetsRequest {
	req := kmsg.NewPtrListOffsetsRequest()
	req.Version = version
	req.ReplicaID = -1
	req.TimeoutMillis = timeoutMs
	topic := kmsg.ListOffsetsRequestTopic{Topic: "t"}
	for _, p := range partitions {
		topic.Partitions = append(topic.Partitions, kmsg.ListOffsetsRequestTopicPartition{
			Partition: p, Timestamp: 5, CurrentLeaderEpoch: -1,
		})
	}
	req.Topics = []kmsg.ListOffsetsRequestTopic{topic}
	return req
}

// startTiered starts a broker with the topic "t". Partitions 0 to 2 each have 100 records in the
// remote store. Partition 3 is empty.
func startTiered(t *testing.T, tier replica.Tier, props map[string]string) *testBroker {
	tb := startNode(t, testNode, props, func(o *replica.Options) { o.Tier = tier })
	tb.publish(tb.registration)
	tb.createTopic("t", 4)
	for p := range int32(3) {
		part, err := tb.manager.Partition("t", p)
		if err != nil {
			t.Fatal(err)
		}
		state, err := part.Log().RemoteState()
		if err != nil {
			t.Fatal(err)
		}
		state.End = 100
		state.Epochs = []logfile.EpochStart{{Epoch: 0, Start: 0}}
		if err := part.Log().ContinueAfter(state); err != nil {
			t.Fatal(err)
		}
	}
	return tb
}

func TestListOffsetsInTheRemoteTier(t *testing.T) {
	tier := searchedTier{hangs: make(chan struct{}, 10)}
	tb := startTiered(t, tier, map[string]string{"remote.list.offsets.request.timeout.ms": "1"})
	c := tb.dial()
	expect := func(req *kmsg.ListOffsetsRequest, want string) {
		t.Helper()
		var got []string
		for _, p := range kit.Do[*kmsg.ListOffsetsResponse](c.Conn, req).Topics[0].Partitions {
			if p.ErrorCode == 0 {
				got = append(got, fmt.Sprint(p.Offset))
			} else {
				got = append(got, kerr.TypedErrorForCode(p.ErrorCode).Message)
			}
		}
		if text := strings.Join(got, " "); text != want {
			t.Errorf("version %d with a timeout of %d ms: %s, want %s", req.Version, req.TimeoutMillis, text, want)
		}
	}
	const hour = 3_600_000

	// While a lookup in the remote store hangs, later requests on the same connection are still
	// processed. Closing the connection cancels the lookup.
	other := tb.dial()
	other.Send(listByTime(10, hour, 2))
	<-tier.hangs
	other.Send(produceRequest(9, "t", 3, 1, batch("a")))
	local, _ := tb.manager.Partition("t", 3)
	kit.Until(t, "the record is written", func() bool { return local.Log().HighWatermark() == 1 })
	other.Net.Close()
	kit.Until(t, "the search ends", func() bool {
		tb.b.searches.mu.Lock()
		defer tb.b.searches.mu.Unlock()
		return tb.b.searches.workers == 0
	})

	expect(listByTime(10, hour, 9, 9, 0, 1, 3), "INVALID_REQUEST 7 KAFKA_STORAGE_ERROR 0")
	expect(listByTime(10, 1, 2, 3), "REQUEST_TIMED_OUT 0")
	expect(listByTime(10, 0, 2, 3), "REQUEST_TIMED_OUT 0") // with timeout 0, the broker's default applies
	expect(listByTime(9, hour, 2, 3), "REQUEST_TIMED_OUT 0")
}

// A ListOffsets lookup hangs in the remote store. It occupies the only worker and the only queue
// slot, and its request is nearly as large as queued.max.request.bytes. Producing and looking up
// local records must still work.
func TestASearchThatHangsDelaysNoUseOfLocalRecords(t *testing.T) {
	tier := searchedTier{hangs: make(chan struct{}, 1)}
	tb := startTiered(t, tier, map[string]string{
		"remote.log.reader.threads":           "1",
		"remote.log.reader.max.pending.tasks": "1",
		"queued.max.request.bytes":            "200000",
		"socket.request.max.bytes":            "200000",
	})
	large := listByTime(10, 3_600_000, 2)
	large.UnknownTags.Set(99, make([]byte, 150_000))
	tb.dial().Send(large)
	<-tier.hangs

	c := tb.dial()
	b := record.NewBuilder(record.BuilderOptions{})
	b.Append(recentTime, nil, make([]byte, 150_000))
	if p := c.produce(9, "t", 2, 1, b.Build()); p.ErrorCode != 0 {
		t.Fatalf("the producer gets %+v", p)
	}
	recent := listByTime(10, 3_600_000, 2)
	recent.Topics[0].Partitions[0].Timestamp = recentTime
	if p := kit.Do[*kmsg.ListOffsetsResponse](c.Conn, recent).Topics[0].Partitions[0]; p.ErrorCode != 0 || p.Offset != 100 {
		t.Errorf("the search for a local record gets offset %d and error %d, want offset 100", p.Offset, p.ErrorCode)
	}
}
