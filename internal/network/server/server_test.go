package server

import (
	"context"
	"log/slog"
	"net"
	"sync/atomic"
	"testing"

	"gregor/internal/config"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// testServer serves a few APIs with empty responses.
type testServer struct {
	*Server
	t        testing.TB
	addr     string
	live     *config.Live
	logged   *kit.Buffer
	produced atomic.Int64 // number of Produce requests
}

func start(t testing.TB, props map[string]string) *testServer {
	t.Helper()
	all := map[string]string{
		"node.id": "1", "process.roles": "broker,controller", "listeners": "PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:1",
		"controller.listener.names": "CONTROLLER", "controller.quorum.voters": "1@127.0.0.1:1", "log.dirs": t.TempDir(),
	}
	for k, v := range props {
		all[k] = v
	}
	values, _, err := config.ParseBroker(all)
	if err != nil {
		t.Fatal(err)
	}
	ts := &testServer{t: t, live: config.NewLive(values), logged: &kit.Buffer{}}
	answer := func(_ context.Context, r *Request) { r.Reply(r.Body.ResponseKind()) }
	ts.Server = New(Options{
		Config: ts.live, Logger: slog.New(slog.NewTextHandler(ts.logged, nil)),
		APIs: NewTable(
			API{Key: kmsg.Fetch, Min: 4, Max: 18, Serve: answer, Pooled: true},
			API{Key: kmsg.Metadata, Min: 0, Max: 13, Serve: answer},
			API{Key: kmsg.ApiVersions, Min: 0, Max: 4, Serve: answer},
			API{Key: kmsg.Produce, Min: 3, Max: 13, Pooled: true, Serve: func(ctx context.Context, r *Request) {
				ts.produced.Add(1)
				answer(ctx, r)
			}},
		),
	})
	ts.addr = ts.listen("PLAINTEXT")
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), kit.Patience)
		defer cancel()
		if err := ts.Close(ctx); err != nil {
			t.Error(err)
		}
	})
	return ts
}

// listen opens another listener.
func (ts *testServer) listen(name string) (addr string) {
	ts.t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		ts.t.Fatal(err)
	}
	served := make(chan error, 1)
	go func() { served <- ts.Serve(name, l) }()
	ts.t.Cleanup(func() {
		_ = l.Close()
		if err := <-served; err != nil {
			ts.t.Errorf("Serve: %v", err)
		}
	})
	return l.Addr().String()
}

func (ts *testServer) dial() *kit.Conn {
	ts.t.Helper()
	return kit.Dial(ts.t, ts.addr)
}

// alive checks that a new client is served.
func (ts *testServer) alive() { ask(ts.dial()) }

// connections returns the number of open connections.
func (ts *testServer) connections() int {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	return len(ts.conns)
}

// awaitWriters waits until the server has finished writing all responses. Reading a response is not
// enough, because the server records its timing only after sending it.
func (ts *testServer) awaitWriters() {
	ts.t.Helper()
	kit.Until(ts.t, "all responses are written", func() bool {
		ts.mu.Lock()
		defer ts.mu.Unlock()
		for c := range ts.conns {
			if !c.replies.allSent() {
				return false
			}
		}
		return true
	})
}

// memory returns how many bytes the requests hold, and how many requests wait for memory.
func (ts *testServer) memory() (used int64, waiting int) {
	ts.budget.mu.Lock()
	defer ts.budget.mu.Unlock()
	return ts.budget.used, len(ts.budget.begun) + len(ts.budget.notBegun)
}

// ask sends an ApiVersions request and reads the response.
func ask(c *kit.Conn) {
	c.T.Helper()
	kit.Do[*kmsg.ApiVersionsResponse](c, kmsg.NewPtrApiVersionsRequest())
}

// produce returns a request of about size bytes.
func produce(size int) *kmsg.ProduceRequest {
	req := kmsg.NewPtrProduceRequest()
	req.Version, req.Acks = 9, -1
	p := kmsg.NewProduceRequestTopicPartition()
	p.Records = make([]byte, size)
	req.Topics = []kmsg.ProduceRequestTopic{{Topic: "t", Partitions: []kmsg.ProduceRequestTopicPartition{p}}}
	return req
}
