package broker

import (
	"strings"
	"testing"
	"time"

	"gregor/internal/metadata"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// shortWindow shortens the quota window, so that throttle times are easy to calculate. A client is
// throttled once it has used one second's worth of its quota.
var shortWindow = map[string]string{"quota.window.num": "2"}

// quota sets the default quota for users. A limit of 0 removes it.
func (tb *testBroker) quota(name string, limit float64) {
	tb.t.Helper()
	before := tb.b.image()
	tb.publish(&metadata.ClientQuotaRecord{
		Entity: []metadata.QuotaEntity{{EntityType: "user"}}, Key: name, Value: limit, Remove: limit == 0,
	})
	// Stop the broker's clock, so that throttle times do not depend on how fast the test runs.
	tb.advanceClock(0)
	tb.b.SetQuotas(before, tb.b.image())
}

// near checks that a throttle time is between 50% and 110% of want. It can exceed want, because
// headers count towards the quota too.
func near(t *testing.T, what string, got int32, want time.Duration) {
	t.Helper()
	if d := want - time.Duration(got)*time.Millisecond; d < -want/10 || d > want/2 {
		t.Errorf("%s: throttle time %d ms, want about %v", what, got, want)
	}
}

// takesAtLeast checks that a client is throttled: its next request must not be answered before
// began.Add(least). Take the start time before sending the request that exceeds the quota.
func takesAtLeast(t *testing.T, c *client, began time.Time, least time.Duration) {
	t.Helper()
	kit.Do[*kmsg.ApiVersionsResponse](c.Conn, kmsg.NewPtrApiVersionsRequest())
	if took := time.Since(began); took < least {
		t.Errorf("the next request took %v, want at least %v", took, least)
	}
}

func TestProducerQuotaThrottlesProducers(t *testing.T) {
	t.Parallel()
	tb := startBroker(t, shortWindow)
	tb.createTopic("t", 1)
	c, other := tb.dial(), tb.dial()
	send := func(acks int16) *kmsg.ProduceResponse {
		req := produceRequest(9, "t", 0, acks, batch(strings.Repeat("x", 12_000)))
		if acks == 0 {
			c.Send(req)
			return nil
		}
		resp := kit.Do[*kmsg.ProduceResponse](c.Conn, req)
		if code := resp.Topics[0].Partitions[0].ErrorCode; code != 0 {
			t.Fatalf("error %d", code)
		}
		return resp
	}
	if ms := send(1).ThrottleMillis; ms != 0 {
		t.Errorf("without a quota: throttle time %d ms", ms)
	}
	tb.quota("producer_byte_rate", 10_000)
	began := time.Now()
	near(t, "too much", send(1).ThrottleMillis, 200*time.Millisecond)
	// Only the connection that exceeded the quota is muted. The other one is still served.
	kit.Do[*kmsg.ApiVersionsResponse](other.Conn, kmsg.NewPtrApiVersionsRequest())
	takesAtLeast(t, c, began, 100*time.Millisecond)
	began = time.Now()
	send(0) // with acks=0 there is no response, but the connection is still throttled
	takesAtLeast(t, c, began, 500*time.Millisecond)
	tb.quota("producer_byte_rate", 0)
	if ms := send(1).ThrottleMillis; ms != 0 {
		t.Errorf("after the quota was removed: throttle time %d ms", ms)
	}
}

// A consumer that exceeds its quota gets a throttle time instead of records. After waiting, it gets
// the records, even if it uses an incremental fetch session.
func TestConsumerQuotaDelaysRecords(t *testing.T) {
	t.Parallel()
	tb := startBroker(t, shortWindow)
	tb.createTopic("t", 1)
	producer := tb.dial()
	for range 3 {
		kit.Do[*kmsg.ProduceResponse](producer.Conn, produceRequest(9, "t", 0, 1, batch(strings.Repeat("x", 7_000))))
	}
	tb.quota("consumer_byte_rate", 10_000)
	c := tb.dial()
	session, epoch := int32(0), int32(0)
	ask := func(offsets ...int64) *kmsg.FetchResponse {
		req := fetchRequest(12, "t", offsets...)
		req.SessionID, req.SessionEpoch = session, epoch
		if len(offsets) == 0 {
			req.Topics = nil
		}
		resp := kit.Do[*kmsg.FetchResponse](c.Conn, req)
		if resp.ErrorCode != 0 {
			t.Fatalf("error %d", resp.ErrorCode)
		}
		return resp
	}
	first := ask(0)
	if n := len(values(t, first.Topics[0].Partitions[0].RecordBatches)); n != 1 || first.ThrottleMillis != 0 {
		t.Fatalf("%d records, throttle time %d ms", n, first.ThrottleMillis)
	}
	session, epoch = first.SessionID, 1
	late := ask(1)
	if len(late.Topics) > 0 || late.SessionID != session {
		t.Errorf("too much: %d topics in session %d", len(late.Topics), late.SessionID)
	}
	near(t, "too much", late.ThrottleMillis, 400*time.Millisecond)
	for epoch = 2; ; epoch++ {
		tb.advanceClock(time.Duration(late.ThrottleMillis) * time.Millisecond)
		next := ask()
		if len(next.Topics) == 0 && next.ThrottleMillis > 0 && epoch < 20 {
			continue
		}
		if got := values(t, next.Topics[0].Partitions[0].RecordBatches); len(got) != 1 || !strings.HasPrefix(got[0], "1:") {
			t.Errorf("after the wait: %.20q", got)
		}
		break
	}
}

// A single batch is larger than the consumer's quota for a whole window. The broker sends it
// anyway, and throttles the consumer afterwards.
func TestConsumerQuotaBelowBatch(t *testing.T) {
	tb := startBroker(t, shortWindow)
	tb.createTopic("t", 1)
	c := tb.dial()
	kit.Do[*kmsg.ProduceResponse](c.Conn, produceRequest(9, "t", 0, 1, batch(strings.Repeat("x", 15_000))))
	tb.quota("consumer_byte_rate", 10_000)
	resp := kit.Do[*kmsg.FetchResponse](c.Conn, fetchRequest(12, "t", 0))
	if n := len(values(t, resp.Topics[0].Partitions[0].RecordBatches)); n != 1 {
		t.Errorf("%d records", n)
	}
	near(t, "one large batch", resp.ThrottleMillis, 500*time.Millisecond)
}

// Follower fetches and other requests between nodes are exempt from the request quota. Client
// requests are charged for their processing time.
func TestRequestQuotaExemptsOtherNodes(t *testing.T) {
	t.Parallel()
	tb := startBroker(t, shortWindow)
	tb.createTopic("t", 1)
	c := tb.dial()
	kit.Do[*kmsg.ProduceResponse](c.Conn, produceRequest(9, "t", 0, 1, batch(strings.Repeat("x", 15_000))))
	// Use a quota so small that any request exceeds it. With the coarse clock of Windows, a request
	// may count as just one nanosecond.
	tb.quota("request_percentage", 1e-9)
	tb.quota("consumer_byte_rate", 1)
	follower := fetchRequest(12, "t", 0)
	follower.ReplicaID = 2
	if resp := kit.Do[*kmsg.FetchResponse](c.Conn, follower); resp.ThrottleMillis != 0 || len(resp.Topics) == 0 {
		t.Errorf("a follower: throttle time %d ms, %d topics", resp.ThrottleMillis, len(resp.Topics))
	}
	markers := kmsg.NewPtrWriteTxnMarkersRequest()
	markers.Version = 1
	kit.Do[*kmsg.WriteTxnMarkersResponse](c.Conn, markers)
	tb.quota("consumer_byte_rate", 0)
	req := kmsg.NewPtrMetadataRequest()
	req.Version = 9
	// The throttle time is capped at one quota sample, which is one second.
	if ms := kit.Do[*kmsg.MetadataResponse](c.Conn, req).ThrottleMillis; ms != 1000 {
		t.Errorf("Metadata: throttle time %d ms", ms)
	}
	other, began := tb.dial(), time.Now()
	if resp := kit.Do[*kmsg.FetchResponse](other.Conn, fetchRequest(12, "t", 0)); resp.ThrottleMillis != 1000 || len(resp.Topics) > 0 {
		t.Errorf("Fetch: throttle time %d ms, %d topics", resp.ThrottleMillis, len(resp.Topics))
	}
	if ms := kit.Do[*kmsg.ProduceResponse](tb.dial().Conn, produceRequest(9, "t", 0, 1, batch("x"))).ThrottleMillis; ms != 1000 {
		t.Errorf("Produce: throttle time %d ms", ms)
	}
	takesAtLeast(t, other, began, 500*time.Millisecond)
}
