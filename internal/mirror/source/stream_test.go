package source_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/mirror/copier"
	"gregor/internal/mirror/source"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"
	"gregor/internal/protocol/wire"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The offsets with which a scriptedBroker answers ListOffsets.
const scriptedStart, scriptedEnd = 100, 200

var scriptedTopicID = ident.UUID{1}

// scriptedBroker is a source with the topic "orders". It answers each Fetch as the test says.
type scriptedBroker struct {
	t            *testing.T
	fetchVersion int16
	stream       copier.Stream
	answer       func(*kmsg.FetchResponse)
	fetch        *kmsg.FetchRequest // fetch is the Fetch of the last read, or nil.
}

func openScripted(t *testing.T, fetchVersion int16) (*scriptedBroker, error) {
	b := &scriptedBroker{t: t, fetchVersion: fetchVersion}
	cluster := source.New(source.Options{
		Bootstrap:  "source:9092",
		Properties: func() (map[string]string, error) { return nil, nil },
		Dial: func(context.Context, string) (net.Conn, error) {
			near, far := net.Pipe()
			go serve(t, far, b.respond)
			return near, nil
		},
	})
	t.Cleanup(cluster.Close)
	var err error
	b.stream, err = cluster.Open(t.Context(), -1)
	if err == nil {
		t.Cleanup(b.stream.Close)
	}
	return b, err
}

func serve(t *testing.T, conn net.Conn, respond func(kmsg.Request) kmsg.Response) {
	defer conn.Close()
	for {
		var size int32
		if binary.Read(conn, binary.BigEndian, &size) != nil {
			return
		}
		frame := make([]byte, size)
		kit.MustGet(io.ReadFull(conn, frame))
		h, body, err := wire.ReadRequestHeader(frame)
		kit.Must(t, err)
		req := kmsg.RequestForKey(h.Key)
		req.SetVersion(h.Version)
		if req.IsFlexible() {
			body = kit.MustGet(wire.SkipTags(body))
		}
		kit.Must(t, req.ReadFrom(body))
		if _, err := conn.Write(wire.AppendResponse(nil, h.CorrelationID, respond(req))); err != nil {
			return
		}
	}
}

func (b *scriptedBroker) respond(req kmsg.Request) kmsg.Response {
	response := req.ResponseKind()
	switch resp := response.(type) {
	case *kmsg.ApiVersionsResponse:
		for key, highest := range map[kmsg.Key]int16{kmsg.Fetch: b.fetchVersion, kmsg.ListOffsets: 2, kmsg.Metadata: 4} {
			resp.ApiKeys = append(resp.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: int16(key), MaxVersion: highest})
		}
	case *kmsg.FetchResponse:
		b.fetch = req.(*kmsg.FetchRequest)
		b.answer(resp)
	case *kmsg.ListOffsetsResponse:
		topic := kmsg.ListOffsetsResponseTopic{Topic: "orders"}
		for _, p := range req.(*kmsg.ListOffsetsRequest).Topics[0].Partitions {
			offset := map[int64]int64{request.Earliest: scriptedStart, request.Latest: scriptedEnd}[p.Timestamp]
			topic.Partitions = append(topic.Partitions, kmsg.ListOffsetsResponseTopicPartition{Partition: p.Partition, Offset: offset})
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return response
}

// read reads once, and fails unless the Fetch is as wanted. It has the form
// "SESSION/EPOCH PARTITION@OFFSET... -FORGOTTEN...", or is "none".
func (b *scriptedBroker) read(req copier.Request, want string, answer func(*kmsg.FetchResponse)) copier.Response {
	b.t.Helper()
	b.fetch, b.answer = nil, answer
	resp := kit.MustGet(b.stream.Read(b.t.Context(), req))
	if got := describeFetch(b.fetch); got != want {
		b.t.Fatalf("got the Fetch %q, want %q", got, want)
	}
	return resp
}

func describeFetch(req *kmsg.FetchRequest) string {
	if req == nil {
		return "none"
	}
	var words []string
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			words = append(words, fmt.Sprintf("%d@%d", p.Partition, p.FetchOffset))
		}
	}
	slices.Sort(words)
	for _, t := range req.ForgottenTopics {
		words = append(words, fmt.Sprint("-", t.Partitions[0]))
	}
	return strings.TrimSpace(fmt.Sprintf("%d/%d %s", req.SessionID, req.SessionEpoch, strings.Join(words, " ")))
}

func ordersKey(partition int32) copier.Key {
	return copier.Key{Topic: "orders", TopicID: scriptedTopicID, Partition: partition}
}

func ordersAt(partition int32, offset int64) copier.Position {
	return copier.Position{Key: ordersKey(partition), Offset: offset, LastEpoch: 3}
}

func setting(positions ...copier.Position) copier.Request { return copier.Request{Set: positions} }

func inSession(id int32) func(*kmsg.FetchResponse) {
	return func(resp *kmsg.FetchResponse) { resp.SessionID = id }
}

// aboutPartition answers for partition 0, which has the offsets from 2 to 9, and is stable up to 8.
func aboutPartition(change func(*kmsg.FetchResponseTopicPartition)) func(*kmsg.FetchResponse) {
	return func(resp *kmsg.FetchResponse) {
		p := kmsg.NewFetchResponseTopicPartition()
		p.LogStartOffset, p.LastStableOffset, p.HighWatermark = 2, 8, 9
		change(&p)
		resp.Topics = []kmsg.FetchResponseTopic{{Topic: "orders", TopicID: scriptedTopicID}}
		resp.Topics[0].Partitions = append(resp.Topics[0].Partitions, p)
	}
}

func TestAStreamSendsOnlyChangesInItsSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := kit.MustGet(openScripted(t, 17))
		b.read(setting(ordersAt(0, 5), ordersAt(1, 6)), "0/0 0@5 1@6", inSession(7))
		if b.fetch.IsolationLevel != source.Uncommitted || b.fetch.ReplicaState.ID != -1 {
			t.Errorf("got the isolation level %d and the replica %d, want a consumer that reads everything",
				b.fetch.IsolationLevel, b.fetch.ReplicaState.ID)
		}
		b.read(copier.Request{}, "7/1", inSession(7))
		b.read(setting(ordersAt(1, 8)), "7/2 1@8", inSession(7))
		b.read(copier.Request{Drop: []copier.Key{ordersKey(1), ordersKey(2)}}, "7/3 -1", inSession(7))
		// The broker does not hear that the last partition is dropped, so its session is replaced.
		b.read(copier.Request{Drop: []copier.Key{ordersKey(0)}}, "none", nil)
		b.read(setting(ordersAt(1, 9)), "7/0 1@9", inSession(8))
		b.read(copier.Request{}, "8/1", inSession(8))
	})
}

func TestAPartitionThatIsDroppedAndAddedAtOnceBeginsASession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := kit.MustGet(openScripted(t, 17))
		b.read(setting(ordersAt(0, 5), ordersAt(1, 6)), "0/0 0@5 1@6", inSession(7))
		b.read(copier.Request{Drop: []copier.Key{ordersKey(1)}, Set: []copier.Position{ordersAt(1, 6)}}, "7/0 0@5 1@6", inSession(8))
		b.read(copier.Request{}, "8/1", inSession(8))
	})
}

func TestAStreamSendsAllPositionsWithoutASession(t *testing.T) {
	for _, lost := range []*kerr.Error{kerr.FetchSessionIDNotFound, kerr.InvalidFetchSessionEpoch, kerr.FetchSessionTopicIDError} {
		synctest.Test(t, func(t *testing.T) {
			b := kit.MustGet(openScripted(t, 17))
			b.read(setting(ordersAt(0, 5), ordersAt(1, 6)), "0/0 0@5 1@6", inSession(7))
			resp := b.read(setting(ordersAt(0, 7)), "7/1 0@7", func(resp *kmsg.FetchResponse) { resp.ErrorCode = lost.Code })
			if resp.Pause == 0 {
				t.Errorf("%s asks for no pause, so the empty response would pass for one without news", lost.Message)
			}
			b.read(copier.Request{}, "0/0 0@7 1@6", inSession(0)) // The broker has no room for a session.
			b.read(copier.Request{}, "0/0 0@7 1@6", inSession(9))
			b.read(copier.Request{}, "9/1", inSession(9))
		})
	}
}

func TestAStreamPassesOnTheThrottlingOfTheSource(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := kit.MustGet(openScripted(t, 17))
		for millis, want := range map[int32]time.Duration{0: 0, 250: 250 * time.Millisecond, 3_600_000: time.Minute} {
			resp := b.read(setting(ordersAt(0, 5)), "0/0 0@5", func(resp *kmsg.FetchResponse) { resp.ThrottleMillis = millis })
			if resp.Pause != want {
				t.Errorf("a throttle of %d ms gives a pause of %v, want %v", millis, resp.Pause, want)
			}
		}
	})
}

func TestAStreamReadsWithEachVersionOfFetch(t *testing.T) {
	for version := int16(5); version <= 17; version++ {
		synctest.Test(t, func(t *testing.T) {
			b := kit.MustGet(openScripted(t, version))
			want := "0/0 0@5"
			if version < 7 {
				want = "0/-1 0@5" // These versions have no sessions.
			}
			resp := b.read(setting(ordersAt(0, 5)), want, aboutPartition(func(p *kmsg.FetchResponseTopicPartition) {
				p.RecordBatches = []byte("batches")
			}))
			wantParts := []copier.Part{{Key: ordersKey(0), Batches: []byte("batches"), Start: 2, Stable: 8, End: 9}}
			if fmt.Sprint(resp.Parts) != fmt.Sprint(wantParts) {
				t.Errorf("version %d: got %+v, want %+v", version, resp.Parts, wantParts)
			}
			hasEpoch := b.fetch.Topics[0].Partitions[0].LastFetchedEpoch == 3
			if resp.ChecksEpochs != hasEpoch || hasEpoch != (version >= 12) {
				t.Errorf("version %d: the epoch is sent: %v, and said to be checked: %v; want both from 12 on",
					version, hasEpoch, resp.ChecksEpochs)
			}
		})
	}
}

func TestAStreamNamesItsTopicsIfOneHasNoID(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := kit.MustGet(openScripted(t, 17))
		b.read(setting(ordersAt(0, 5)), "0/0 0@5", inSession(7))
		old := copier.Position{Key: copier.Key{Topic: "old", Partition: 1}, Offset: 6}
		parts := b.read(setting(old), "7/0 0@5 1@6", aboutPartition(func(*kmsg.FetchResponseTopicPartition) {})).Parts
		if b.fetch.Version != 12 || len(parts) != 1 || parts[0].Key != ordersKey(0) {
			t.Errorf("got version %d and the parts %+v, want 12 and one of orders-0", b.fetch.Version, parts)
		}
	})
}

func TestASourceWithoutLogStartOffsetsIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if _, err := openScripted(t, 4); err == nil || !strings.Contains(err.Error(), "older than Kafka 0.11") {
			t.Errorf("got the error %v, want one that names the oldest release", err)
		}
	})
}

func TestAStreamExplainsWhyAPartitionHasNoBatches(t *testing.T) {
	type answer = kmsg.FetchResponseTopicPartition
	synctest.Test(t, func(t *testing.T) {
		b := kit.MustGet(openScripted(t, 17))
		part := func(change func(*answer)) copier.Part {
			return b.read(setting(ordersAt(0, 5)), "0/0 0@5", aboutPartition(change)).Parts[0]
		}
		got := part(func(p *answer) { p.ErrorCode = kerr.OffsetOutOfRange.Code })
		if !got.IsOutOfRange || got.Start != scriptedStart || got.End != scriptedEnd || got.Err != nil {
			t.Errorf("out of range: got %+v, want the offsets of ListOffsets", got)
		}
		got = part(func(p *answer) { p.DivergingEpoch.Epoch, p.DivergingEpoch.EndOffset = 2, 0 })
		if !got.IsDiverged || got.EpochEnd != 0 {
			t.Errorf("diverged: got %+v, want a divergence at offset 0", got)
		}
		got = part(func(p *answer) { p.ErrorCode = kerr.NotLeaderForPartition.Code })
		if !request.IsTransient(got.Err) {
			t.Errorf("another leader: got the error %v, want a transient one", got.Err)
		}
		got = part(func(p *answer) { p.ErrorCode = kerr.TopicAuthorizationFailed.Code })
		if request.IsTransient(got.Err) || !strings.Contains(fmt.Sprint(got.Err), "Read on topic orders") {
			t.Errorf("no permission: got the error %v, want a lasting one that names it", got.Err)
		}
		got = part(func(p *answer) { p.PreferredReadReplica = 4 })
		if !strings.Contains(fmt.Sprint(got.Err), "broker 4") {
			t.Errorf("sent to a follower: got the error %v, want one that names it", got.Err)
		}
	})
}

func TestALookAsksForOffsetsAndFetchesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := kit.MustGet(openScripted(t, 17))
		parts := b.read(copier.Request{Look: []copier.Key{ordersKey(3)}}, "none", nil).Parts
		if len(parts) != 1 || parts[0].Key != ordersKey(3) || parts[0].Start != scriptedStart || parts[0].End != scriptedEnd {
			t.Errorf("got %+v, want the offsets of partition 3", parts)
		}
	})
}
