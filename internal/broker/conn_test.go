package broker

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"reflect"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func apiVersions(version int16) *kmsg.ApiVersionsRequest {
	req := kmsg.NewPtrApiVersionsRequest()
	req.Version, req.ClientSoftwareName, req.ClientSoftwareVersion = version, "gregor-test", "1.0"
	return req
}

// alive checks that the broker serves a new client.
func (tb *testBroker) alive() {
	tb.t.Helper()
	if r := kit.Do[*kmsg.ApiVersionsResponse](tb.dial().Conn, apiVersions(3)); r.ErrorCode != 0 {
		tb.t.Fatalf("error %d", r.ErrorCode)
	}
}

func TestRandomBytesDoNotStopTheBroker(t *testing.T) {
	tb := startBroker(t, nil)
	tb.createTopic("t", 1)
	t.Logf("seed %d", kit.Seed())
	r := rand.New(rand.NewPCG(kit.Seed(), 6))
	for range 300 {
		c := tb.dial()
		b := make([]byte, r.IntN(200))
		for i := range b {
			b[i] = byte(r.Uint32())
		}
		if r.IntN(2) == 0 { // a frame with a valid header
			b = append([]byte{0, byte(r.IntN(80)), 0, byte(r.IntN(14)), 0, 0, 0, 1, 0xff, 0xff}, b...)
			b = kit.Frame(b...)
		}
		c.Write(b)
		c.Net.Close()
	}
	tb.alive()
}

func TestTruncatedFramesDoNotStopTheBroker(t *testing.T) {
	tb := startBroker(t, nil)
	whole := tb.dial().Encode(apiVersions(3))
	for n := range len(whole) {
		c := tb.dial()
		c.Write(whole[:n])
		_ = c.Net.(*net.TCPConn).CloseWrite()
		c.Ended()
	}
	tb.alive()
}

func TestApiVersionsListsAPIsAndFeatures(t *testing.T) {
	tb := startBroker(t, nil)
	c := tb.dial()
	for v := int16(0); v <= 4; v++ {
		r := kit.Do[*kmsg.ApiVersionsResponse](c.Conn, apiVersions(v))
		// The two client telemetry APIs are not advertised.
		if r.ErrorCode != 0 || len(r.ApiKeys) != len(tb.b.table.Public())-2 {
			t.Fatalf("version %d: error %d, %d APIs", v, r.ErrorCode, len(r.ApiKeys))
		}
		if v < 3 {
			continue
		}
		if len(r.FinalizedFeatures) != 1 || r.FinalizedFeatures[0].MaxVersionLevel != 25 || r.FinalizedFeaturesEpoch != tb.image.Offset() {
			t.Errorf("version %d: finalized %+v epoch %d", v, r.FinalizedFeatures, r.FinalizedFeaturesEpoch)
		}
		// Below version 4, the response omits features whose minimum version is 0 (KIP-1022).
		if want := int(v - 2); len(r.SupportedFeatures) != want {
			t.Errorf("version %d: supported %+v, want %d", v, r.SupportedFeatures, want)
		}
	}
	// An ApiVersions request with an unknown version must get a version 0 response, which lists the
	// supported versions of that API.
	req := apiVersions(4)
	b := c.Encode(req)
	binary.BigEndian.PutUint16(b[6:], 77)
	c.Write(b)
	zero := kmsg.NewPtrApiVersionsRequest()
	r := c.Receive(zero, c.Corr).(*kmsg.ApiVersionsResponse)
	if want := []kmsg.ApiVersionsResponseApiKey{{ApiKey: 18, MaxVersion: 5}}; r.ErrorCode != kerr.UnsupportedVersion.Code ||
		!reflect.DeepEqual(r.ApiKeys, want) {
		t.Errorf("unknown version: %+v", r)
	}
	bad := apiVersions(3)
	bad.ClientSoftwareName = "no spaces"
	if r := kit.Do[*kmsg.ApiVersionsResponse](c.Conn, bad); r.ErrorCode != kerr.InvalidRequest.Code {
		t.Errorf("software name: error %d", r.ErrorCode)
	}
}

// A long poll must not delay the handling of later requests on the same connection. The responses
// must still come in the order of the requests.
func TestPipelinedRequestsAreAnsweredInOrder(t *testing.T) {
	tb := startBroker(t, nil)
	tb.createTopic("t", 1)
	c := tb.dial()
	poll := fetchRequest(12, "t", 0)
	poll.MaxWaitMillis = 3_600_000
	var reqs []kmsg.Request
	reqs = append(reqs, poll)
	for i := range 20 {
		reqs = append(reqs, apiVersions(int16(i%5)))
	}
	// This record completes the long poll at the front of the pipeline.
	reqs = append(reqs, produceRequest(9, "t", 0, -1, batch("a")))
	began := time.Now()
	c.Send(reqs...)
	for i, req := range reqs {
		resp := c.Receive(req, int32(i+1))
		if i == 0 {
			got := values(t, resp.(*kmsg.FetchResponse).Topics[0].Partitions[0].RecordBatches)
			if !reflect.DeepEqual(got, []string{"0:a"}) {
				t.Fatalf("the poll got %v", got)
			}
		}
	}
	kit.AtMost(t, "answering all requests", time.Since(began), 10*time.Second)
}

// Many clients send pipelined requests at the same time, and each gets its responses in order.
func TestManyPipelinedClientsGetOrderedResponses(t *testing.T) {
	tb := startBroker(t, nil)
	tb.createTopic("t", 4)
	var wg sync.WaitGroup
	for n := range 16 {
		c := tb.dial()
		wg.Go(func() {
			var reqs []kmsg.Request
			for i := range 60 {
				switch i % 3 {
				case 0:
					reqs = append(reqs, produceRequest(9, "t", int32(n%4), int16(i%2), batch(fmt.Sprint(n, i))))
				case 1:
					f := fetchRequest(12, "t", 0, 0, 0, 0)
					f.MaxWaitMillis, f.MinBytes = 5, 1<<30
					reqs = append(reqs, f)
				case 2:
					reqs = append(reqs, apiVersions(3))
				}
			}
			c.Send(reqs...)
			for i, req := range reqs {
				if p, ok := req.(*kmsg.ProduceRequest); ok && p.Acks == 0 {
					continue
				}
				if _, err := c.TryReceive(req, int32(i+1)); err != nil {
					t.Errorf("client %d request %d: %v", n, i, err)
					return
				}
			}
		})
	}
	wg.Wait()
}

// The broker stops reading from a client that does not read its responses, and finally disconnects
// it. Other clients are served.
func TestSlowReaderIsDisconnected(t *testing.T) {
	t.Parallel()
	tb := startBroker(t, map[string]string{"connections.max.idle.ms": "2000", "socket.send.buffer.bytes": "8192"})
	tb.createTopic("t", 1)
	tb.dial().produce(9, "t", 0, 1, batch(strings.Repeat("x", 500_000)))
	slow := tb.dial()
	_ = slow.Net.(*net.TCPConn).SetReadBuffer(8192)
	done := make(chan struct{})
	// Send fetches without reading the responses, until the broker closes the connection.
	go func() {
		defer close(done)
		b := slow.Encode(fetchRequest(12, "t", 0))
		for {
			if _, err := slow.Net.Write(b); err != nil {
				return
			}
		}
	}()
	tb.alive()
	kit.Receive(t, "the end of the slow reader's connection", done)
	if !strings.Contains(tb.logged.String(), "does not read its responses") {
		t.Error(tb.logged.String())
	}
}

// Idle connections are closed. A connection that waits for its response is not idle.
func TestIdleConnectionsAreClosed(t *testing.T) {
	t.Parallel()
	tb := startBroker(t, map[string]string{"connections.max.idle.ms": "1500"})
	tb.createTopic("t", 1)
	waiting, idle := tb.dial(), tb.dial()
	poll := fetchRequest(12, "t", 0)
	poll.MaxWaitMillis = 3000
	waiting.Send(poll)
	idle.Ended()
	if p := waiting.Receive(poll, waiting.Corr).(*kmsg.FetchResponse).Topics[0].Partitions[0]; p.ErrorCode != 0 {
		t.Errorf("%+v", p)
	}
	waiting.Ended()
}

// Waiting polls use no CPU time.
func TestLongPollsDoNotSpin(t *testing.T) {
	kit.SoakOnly(t)
	tb := startBroker(t, nil)
	tb.createTopic("t", 10)
	poll := fetchRequest(12, "t", 0, 0, 0, 0, 0, 0, 0, 0, 0, 0)
	poll.MaxWaitMillis = 1500
	var clients []*client
	for range 100 {
		c := tb.dial()
		c.Send(apiVersions(3), poll)
		// The broker flushes this response only when it has no more input to read. So by now it has
		// handled the fetch too.
		c.Receive(apiVersions(3), 1)
		clients = append(clients, c)
	}
	before, ok := cpuTime()
	if !ok {
		kit.SkipOnWindows(t, "Windows has no getrusage")
		t.Fatal("getrusage has failed")
	}
	began := time.Now()
	clients[0].Receive(poll, clients[0].Corr)
	waited := time.Since(began)
	after, _ := cpuTime()
	used := after - before
	if waited > 500*time.Millisecond && used > waited/4 {
		t.Errorf("%v of CPU time in %v of waiting", used, waited)
	}
	for _, c := range clients[1:] {
		c.Receive(poll, c.Corr)
	}
}

// Close answers waiting requests and leaves no goroutine.
func TestCloseLeavesNothing(t *testing.T) {
	tb := startBroker(t, nil)
	tb.createTopic("t", 1)
	before := runtime.NumGoroutine()
	poll := fetchRequest(12, "t", 0)
	poll.MaxWaitMillis = 1 << 30
	var clients []*client
	for range 20 {
		c := tb.dial()
		c.Send(apiVersions(3), poll)
		// The broker flushes this response only when it has no more input to read. So by now it has
		// handled the fetch too.
		c.Receive(apiVersions(3), 1)
		clients = append(clients, c)
	}
	half := tb.dial() // a client that stops in the middle of a frame
	half.Write([]byte{0, 0, 1, 0, 1, 2, 3})
	ctx, cancel := context.WithTimeout(context.Background(), kit.Patience)
	defer cancel()
	began := time.Now()
	if err := tb.b.Close(ctx); err != nil {
		t.Fatal(err)
	}
	kit.AtMost(t, "Close", time.Since(began), 5*time.Second)
	for _, c := range clients {
		if p := c.Receive(poll, 2).(*kmsg.FetchResponse).Topics[0].Partitions[0]; p.ErrorCode != 0 {
			t.Errorf("%+v", p)
		}
		c.Ended()
	}
	half.Ended()
	kit.Until(t, "no goroutine is left", func() bool { return runtime.NumGoroutine() <= before })
	if t.Failed() {
		b := make([]byte, 1<<16)
		os.Stderr.Write(b[:runtime.Stack(b, true)])
	}
}
