package broker

import (
	"context"
	"encoding/binary"
	"io"
	"math"
	"net"
	"runtime"
	"strings"
	"testing"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/network/server"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Responses to requests that arrived together are sent together, without additional goroutines.
func TestOneGoroutineForAConnection(t *testing.T) {
	tb := startBroker(t, nil)
	tb.createTopic("t", 1)
	tb.alive()
	before := runtime.NumGoroutine()
	const conns = 50
	for range conns {
		c := tb.dial()
		var frames []byte
		for range 10 {
			frames = append(frames, c.Encode(produceRequest(9, "t", 0, -1, batch("x")))...)
		}
		c.Write(frames)
		for i := range 10 {
			if _, err := c.TryReceive(produceRequest(9, "t", 0, -1, nil), int32(i+1)); err != nil {
				t.Fatal(err)
			}
		}
	}
	kit.Until(t, "a goroutine for each connection", func() bool { return runtime.NumGoroutine() <= before+conns })
}

// A slow request does not delay the responses to earlier requests that arrived with it.
func TestSlowHandlerDoesNotDelayEarlierResponses(t *testing.T) {
	tb := startBroker(t, nil)
	tb.createTopic("t", 1)
	release := make(chan struct{})
	c := tb.dial()
	metadataAPI := tb.b.table.Find(int16(kmsg.Metadata))
	serve := metadataAPI.Serve
	metadataAPI.Serve = func(ctx context.Context, r *server.Request) {
		<-release
		serve(ctx, r)
	}
	metadata := kmsg.NewPtrMetadataRequest()
	metadata.Version = 9
	produce := produceRequest(9, "t", 0, -1, batch("x"))
	c.Send(produce, apiVersions(3), metadata)
	c.Receive(produce, 1)
	c.Receive(apiVersions(3), 2)
	close(release)
	c.Receive(metadata, 3)
}

// roundTripRaw sends a request and reads the response without allocating memory.
func roundTripRaw(t testing.TB, conn net.Conn, frame, answer []byte) {
	if _, err := conn.Write(frame); err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadFull(conn, answer[:4]); err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadFull(conn, answer[4:4+binary.BigEndian.Uint32(answer)]); err != nil {
		t.Fatal(err)
	}
}

// Handling a Produce request must not allocate, from reading the socket to writing the response.
// The test takes the minimum over many requests, because sync.Pool drops objects at random under
// the race detector.
func TestProduceAllocatesNothing(t *testing.T) {
	tb := startBroker(t, nil)
	tb.createTopic("t", 1)
	for _, acks := range []int16{1, -1} {
		c := tb.dial()
		frame, answer := c.Encode(produceRequest(12, "t", 0, acks, batch("x"))), make([]byte, 1<<10)
		roundTripRaw(t, c.Net, frame, answer)
		n := math.Inf(1)
		for range 300 {
			n = min(n, testing.AllocsPerRun(1, func() { roundTripRaw(t, c.Net, frame, answer) }))
		}
		if n > 0 {
			t.Errorf("acks=%d: %v allocations for each request", acks, n)
		}
	}
}

// The broker reuses the memory of Produce requests and responses. An error from an earlier response
// must not show up in a later one.
func TestReusedRequestsKeepNoOldState(t *testing.T) {
	tb := startBroker(t, nil)
	tb.createTopic("t", 2)
	c := tb.dial()
	for range 3 {
		if p := c.produce(9, "absent", 0, -1, batch("x")); p.ErrorCode == 0 {
			t.Fatalf("%+v", p)
		}
		if p := c.produce(9, "t", 1, -1, nil); p.ErrorCode == 0 || p.ErrorMessage == nil {
			t.Fatalf("%+v", p)
		}
		if p := c.produce(9, "t", 0, 1, batch("x")); p.ErrorCode != 0 ||
			p.ErrorMessage != nil || len(p.ErrorRecords) > 0 || p.BaseOffset < 0 {
			t.Fatalf("%+v", p)
		}
	}
}

// A request that waits for a follower or for the disk has left the budget for requests. If it kept
// its batches, a slow commit could use up all memory.
func TestAProduceThatWaitsForItsCommitHoldsNoBatch(t *testing.T) {
	const requests, batchBytes = 8, 5 << 20 // A smaller buffer would be reused.
	c := startCluster(t, 2, time.Hour)
	c.createTopic("t", 1, 1, 2)
	c.publish(&metadata.ConfigRecord{
		ResourceType: int8(metadata.TopicConfig), ResourceName: "t", Name: "max.message.bytes", Value: new("10000000"),
	})
	c.brokers[1].manager.Close()
	leader := kit.MustGet(c.brokers[0].manager.Partition("t", 0))
	req := produceRequest(12, "t", 0, -1, batch(strings.Repeat("x", batchBytes)))
	req.TimeoutMillis = math.MaxInt32
	liveBytes := func() uint64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return stats.HeapAlloc
	}
	before := liveBytes()
	for range requests {
		c.brokers[0].dial().Send(req)
	}
	kit.Until(t, "all batches in the log", func() bool { return leader.Log().EndOffset() == requests })
	kit.Until(t, "the batches have left the heap", func() bool { return liveBytes() < before+2*batchBytes })
}
