package broker

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
	"gregor/internal/storage/replica"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func oldMessage(value string) []byte {
	return record.MessageFormat{Magic: 1}.Append(nil, &record.Record{Timestamp: 1000, Value: []byte(value)})
}

// expectMessages compares the first partition of a Fetch response with texts like "offset:value".
func expectMessages(t *testing.T, resp kmsg.Response, want ...string) {
	t.Helper()
	p := resp.(*kmsg.FetchResponse).Topics[0].Partitions[0]
	var got []string
	for set := p.RecordBatches; len(set) > 0; {
		m, rest, err := record.NextMessage(set)
		kit.Must(t, err)
		got = append(got, fmt.Sprintf("%d:%s", m.Offset(), m.Value()))
		set = rest
	}
	if p.ErrorCode != 0 || !slices.Equal(got, want) {
		t.Errorf("got %.30q and error %d, want %.30q", got, p.ErrorCode, want)
	}
}

func TestOldConsumerWaitsBehindALongRunOfMarkers(t *testing.T) {
	tb := startBroker(t, nil)
	tb.createTopic("t", 1)
	for i := range 300 {
		tb.mark(log.Marker{ProducerID: int64(i)})
	}
	c := tb.dial()
	req := fetchRequest(2, "t", 0)
	req.Topics[0].Partitions[0].PartitionMaxBytes = 200
	req.MaxWaitMillis = 3_600_000
	c.Send(req)
	if !c.Silent(100 * time.Millisecond) {
		t.Fatal("the fetch does not wait for records")
	}
	tb.dial().produce(2, "t", 0, 1, oldMessage("a"))
	expectMessages(t, c.Receive(req, c.Corr), "300:a")
}

func TestPipelinedOldRequestsKeepTheirOrder(t *testing.T) {
	tb := startBroker(t, nil)
	tb.createTopic("t", 1)
	var reqs []kmsg.Request
	for i := range 100 {
		fetch := fetchRequest(3, "t", int64(2*i+1))
		fetch.MaxBytes = 1
		reqs = append(reqs, produceRequest(9, "t", 0, 1, batch("new")), produceRequest(1, "t", 0, -1, oldMessage(fmt.Sprint(i))), fetch)
	}
	c := tb.dial()
	c.Send(reqs...)
	for i, req := range reqs {
		resp := c.Receive(req, int32(i+1))
		if i%3 == 2 {
			expectMessages(t, resp, fmt.Sprintf("%d:%d", i/3*2+1, i/3))
		}
	}
}

func TestFullResponsesStarveNoPartitionOfAnOldConsumer(t *testing.T) {
	tb := startBroker(t, map[string]string{"fetch.max.bytes": "1024"})
	tb.createTopic("t", 3)
	c := tb.dial()
	for p := range int32(3) {
		c.produce(9, "t", p, 1, batch(strings.Repeat("x", 2000)))
	}
	served := map[int32]int{}
	for range 100 {
		for _, p := range kit.Do[*kmsg.FetchResponse](c.Conn, fetchRequest(0, "t", 0, 0, 0)).Topics[0].Partitions {
			if len(p.RecordBatches) > 0 {
				served[p.Partition]++
			}
		}
	}
	if len(served) != 3 || served[0]+served[1]+served[2] != 100 {
		t.Errorf("the partitions were served %v times, want all of them, and one in each response", served)
	}
}

func TestLimitOfTheConverterStarvesNoPartition(t *testing.T) {
	tb := startBroker(t, nil)
	tb.createTopic("t", 10)
	c := tb.dial()
	for p := range int32(10) {
		c.produce(9, "t", p, 1, batch(strings.Repeat("x", 1_000_000)))
	}
	req := fetchRequest(3, "t", make([]int64, 10)...)
	req.MaxBytes = 50 << 20
	kit.Until(t, "the last partition is served", func() bool {
		return len(kit.Do[*kmsg.FetchResponse](c.Conn, req).Topics[0].Partitions[9].RecordBatches) > 0
	})
}

func TestPipelinedOldFetchesNeedFewGoroutines(t *testing.T) {
	tb := startBroker(t, nil)
	tb.createTopic("t", 1)
	req := fetchRequest(3, "t", 0)
	req.MaxWaitMillis = 3_600_000
	c, before := tb.dial(), runtime.NumGoroutine()
	c.Send(slices.Repeat([]kmsg.Request{req}, 500)...)
	c.Silent(200 * time.Millisecond)
	if added := runtime.NumGoroutine() - before; added > 100 {
		t.Errorf("500 fetches have added %d goroutines", added)
	}
}

func TestOldConsumerReadsRemoteRecords(t *testing.T) {
	arrived, arrive := context.WithCancel(t.Context())
	defer arrive()
	c := startTiered(t, lateTier{arrived: arrived}, map[string]string{"remote.fetch.max.wait.ms": "3600000"}).dial()
	list := &kmsg.ListOffsetsRequest{ReplicaID: -1, Topics: []kmsg.ListOffsetsRequestTopic{
		{Topic: "t", Partitions: []kmsg.ListOffsetsRequestTopicPartition{
			{Timestamp: -2, MaxNumOffsets: 1}, {Timestamp: 5, MaxNumOffsets: 1},
		}},
	}}
	for _, p := range kit.Do[*kmsg.ListOffsetsResponse](c.Conn, list).Topics[0].Partitions {
		if !slices.Equal(p.OldStyleOffsets, []int64{0}) {
			t.Errorf("got the offsets %v and error %d, want the start of the remote records", p.OldStyleOffsets, p.ErrorCode)
		}
	}
	req := fetchRequest(1, "t", 0)
	c.Send(req)
	if !c.Silent(50 * time.Millisecond) {
		t.Fatal("the fetch does not wait for the download")
	}
	arrive()
	expectMessages(t, c.Receive(req, c.Corr), "0:remote")
}

// markerTier has five markers and then a record. It fails when it has used up its reads.
type markerTier struct {
	replica.Tier // nil; embedded only to satisfy the interface
	reads        atomic.Int32
}

func (tier *markerTier) Read(_ *log.Log, r log.RemoteRead) (log.RemoteRecords, error) {
	if tier.reads.Add(-1) < 0 {
		return log.RemoteRecords{}, replica.ErrTierUnavailable
	}
	b := record.Batch(batch("remote"))
	if r.Offset < 5 {
		b = record.EndTxnBatch(1, 0, true, 0, 0)
	}
	b.SetBaseOffset(r.Offset)
	return log.RemoteRecords{Slice: log.SliceOf(b, nil)}, nil
}

func TestOldConsumerCrossesRemoteMarkersInSeveralFetches(t *testing.T) {
	tier := new(markerTier)
	c := startTiered(t, tier, map[string]string{"remote.fetch.max.wait.ms": "1"}).dial()
	var resp kmsg.Response
	for range 3 {
		tier.reads.Store(2)
		resp = c.Ask(2, fetchRequest(2, "t", 0))
	}
	expectMessages(t, resp, "5:remote")
}

func TestNothingIsReadForAnOldConsumerAboveItsQuota(t *testing.T) {
	tier := new(markerTier)
	tb := startTiered(t, tier, map[string]string{"remote.fetch.max.wait.ms": "1"})
	tb.quota("request_percentage", 1e-12)
	resp := tb.dial().Ask(2, fetchRequest(2, "t", 0)).(*kmsg.FetchResponse)
	if reads := -tier.reads.Load(); resp.ThrottleMillis == 0 || reads != 0 {
		t.Errorf("got a throttle time of %d ms after %d reads, want a throttle time and no read", resp.ThrottleMillis, reads)
	}
}

func TestConvertedRecordsAreSentAndThenCountAgainstTheQuota(t *testing.T) {
	tb := startBroker(t, nil)
	tb.createTopic("t", 1)
	value := strings.Repeat("x", 6000)
	tb.dial().produce(2, "t", 0, 1, oldMessage(value))
	tb.quota("consumer_byte_rate", 1000) // allows 10,000 bytes at once
	for range 2 {
		expectMessages(t, tb.dial().Ask(2, fetchRequest(2, "t", 0)), "0:"+value)
	}
	if resp := tb.dial().Ask(2, fetchRequest(2, "t", 0)).(*kmsg.FetchResponse); len(resp.Topics) > 0 || resp.ThrottleMillis == 0 {
		t.Errorf("above the quota: got %d topics, and a throttle time of %d ms", len(resp.Topics), resp.ThrottleMillis)
	}
}

func TestOldVersionsNeedTheUsualPermissions(t *testing.T) {
	tb := startBroker(t, map[string]string{"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"})
	tb.createTopic("t", 1)
	c := tb.dial()
	asFollower := fetchRequest(0, "t", 0)
	asFollower.ReplicaID = 2
	for req, want := range map[kmsg.Request]*kerr.Error{
		produceRequest(0, "t", 0, 1, oldMessage("a")): kerr.TopicAuthorizationFailed,
		fetchRequest(0, "t", 0):                       kerr.TopicAuthorizationFailed,
		asFollower:                                    kerr.UnsupportedVersion,
		&kmsg.ListOffsetsRequest{Topics: []kmsg.ListOffsetsRequestTopic{
			{Topic: "t", Partitions: []kmsg.ListOffsetsRequestTopicPartition{{}}},
		}}: kerr.TopicAuthorizationFailed,
		&kmsg.OffsetCommitRequest{Group: "g", Topics: []kmsg.OffsetCommitRequestTopic{
			{Topic: "t", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{}}},
		}}: kerr.GroupAuthorizationFailed,
		&kmsg.OffsetFetchRequest{Group: "g", Topics: []kmsg.OffsetFetchRequestTopic{
			{Topic: "t", Partitions: []int32{0}},
		}}: kerr.GroupAuthorizationFailed,
	} {
		if got := fmt.Sprintf("%+v", c.Ask(0, req)); !strings.Contains(got, fmt.Sprintf("ErrorCode:%d ", want.Code)) {
			t.Errorf("%T: got %s, want %s", req, got, want.Message)
		}
	}
}

func TestOldMessagesNeedASchema(t *testing.T) {
	tb, _ := startValidating(t)
	c := tb.dial()
	c.produce(2, "t", 0, 1, oldMessage("garbage"))
	c.produce(2, "t", 0, 1, oldMessage("good"))
	expectMessages(t, c.Ask(2, fetchRequest(2, "t", 0)), "0:good")
}

// Version 0 has no throttle time, so only the muted connection slows the client down.
func TestQuotasApplyToOldClients(t *testing.T) {
	t.Parallel()
	tb := startBroker(t, shortWindow)
	tb.createTopic("t", 1)
	tb.quota("producer_byte_rate", 10_000)
	tb.quota("consumer_byte_rate", 10_000)
	c := tb.dial()
	for _, req := range []kmsg.Request{produceRequest(0, "t", 0, 1, oldMessage(strings.Repeat("x", 12_000))), fetchRequest(0, "t", 0)} {
		began := time.Now()
		c.Ask(0, req)
		takesAtLeast(t, c, began, 100*time.Millisecond)
	}
}

// The server raises the version for brokers and controllers alike, so that a broker never forwards
// a version that Apache Kafka 4 would refuse.
func TestControllerGetsOldRequestsInAVersionOfKafka4(t *testing.T) {
	h := startAuthorizedController(t, nil)
	create := &kmsg.CreateTopicsRequest{Topics: []kmsg.CreateTopicsRequestTopic{{Topic: "t"}}}
	c := h.dial()
	c.Ask(0, create)
	c.Ask(0, &kmsg.EnvelopeRequest{
		RequestData:       kmsg.NewRequestFormatter().AppendRequest(nil, create, 42)[4:],
		RequestPrincipal:  []byte{0, 0, 5, 'U', 's', 'e', 'r', 4, 'a', 'n', 'n', 0, 0},
		ClientHostAddress: []byte{127, 0, 0, 1},
	})
	if _, got := h.ctl.received(); len(got) != 2 || got[0].GetVersion() != 2 || got[1].GetVersion() != 2 {
		t.Errorf("the controller got %+v, want two requests of version 2", got)
	}
}

func TestZooKeeperClientIsNotTakenForAnOldProducer(t *testing.T) {
	tb := startBroker(t, nil)
	tb.dial().Write(kit.Frame(make([]byte, 45)...))
	kit.AwaitText(t, tb.logged.String, "the client speaks ZooKeeper's protocol")
}

// BenchmarkOldFetch compares converted and unconverted fetches of 5,000 records of 100 bytes.
func BenchmarkOldFetch(b *testing.B) {
	for _, version := range []int16{3, 4} {
		b.Run(fmt.Sprint("v", version), func(b *testing.B) {
			tb := startBroker(b, nil)
			tb.createTopic("t", 1)
			c := tb.dial()
			for range 50 {
				c.produce(9, "t", 0, 1, batch(slices.Repeat([]string{strings.Repeat("x", 100)}, 100)...))
			}
			frame := c.Encode(fetchRequest(version, "t", 0))
			b.SetBytes(int64(c.roundTrip(frame)))
			b.ReportAllocs()
			for b.Loop() {
				c.roundTrip(frame)
			}
		})
	}
}
