package server

import (
	"context"
	"encoding/binary"
	"math/rand/v2"
	"net"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/config"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A bad request closes only its own connection. The log says why.
func TestBadInputClosesOnlyItsConnection(t *testing.T) {
	header := func(key, version int16, body ...byte) []byte {
		b := binary.BigEndian.AppendUint16(nil, uint16(key))
		b = binary.BigEndian.AppendUint16(b, uint16(version))
		return append(append(b, 0, 0, 0, 1, 0xff, 0xff), body...)
	}
	produce := produce(10).AppendTo(nil)
	for _, tc := range []struct {
		name  string
		bytes []byte
		log   string
	}{
		{"negative length", []byte{0xff, 0xff, 0xff, 0xff}, "invalid frame size: -1 bytes"},
		{"2 GB", []byte{0x7f, 0xff, 0xff, 0xff}, "invalid frame size: 2147483647 bytes"},
		{"one byte above the limit", []byte{0x06, 0x40, 0x00, 0x01}, "socket.request.max.bytes"},
		{"empty frame", []byte{0, 0, 0, 0}, "invalid request header"},
		{"short header", kit.Frame(0, 3, 0), "invalid request header"},
		{"client id beyond the end", kit.Frame(0, 3, 0, 1, 0, 0, 0, 1, 0, 99), "invalid request header"},
		{"unknown key", kit.Frame(header(999, 0)...), "unsupported request: key 999"},
		{"negative key", kit.Frame(header(-1, 0)...), "unsupported request: key -1"},
		{"a key that Kafka removed", kit.Frame(header(4, 0)...), "unsupported request: key 4"},
		{"version below the lowest", kit.Frame(header(0, 2)...), "key 0 (Produce) version 2"},
		{"version above the highest", kit.Frame(header(1, 19)...), "key 1 (Fetch) version 19"},
		{"negative version", kit.Frame(header(1, -1)...), "version -1"},
		{"2 billion topics", kit.Frame(header(3, 1, 0x7f, 0xff, 0xff, 0xff)...), "malformed message"},
		{"-5 topics", kit.Frame(header(3, 1, 0xff, 0xff, 0xff, 0xfb)...), "malformed message"},
		{"4 billion header tags", kit.Frame(header(3, 12, 0xff, 0xff, 0xff, 0xff, 0x0f)...), "invalid request header"},
		{"half a produce", kit.Frame(header(0, 9, append([]byte{0}, produce[:len(produce)/2]...)...)...), "malformed message"},
		{"an HTTP request", []byte("GET / HTTP/1.1\r\n\r\n"), "the client speaks HTTP"},
		{"a TLS hello", []byte{0x16, 0x03, 0x01, 0x02, 0x00, 0x01, 0x00, 0x01, 0xfc}, "the client speaks TLS"},
		{"a ZooKeeper client", kit.Frame(make([]byte, 45)...), "the client speaks ZooKeeper's protocol"},
	} {
		// Use a new server for each case, because a server does not log repeated errors.
		ts := start(t, nil)
		other := ts.dial()
		c := ts.dial()
		c.Write(tc.bytes)
		c.Ended()
		kit.Until(t, tc.name+" is logged: "+tc.log, func() bool { return strings.Contains(ts.logged.String(), tc.log) })
		ask(other) // the other connection must still work
	}
}

// A client that repeats the same mistake is logged only once per interval.
func TestBadInputIsLoggedOnce(t *testing.T) {
	ts := start(t, nil)
	for range 20 {
		c := ts.dial()
		c.Write([]byte("GET / HTTP/1.1\r\n\r\n"))
		c.Ended()
	}
	if n := strings.Count(ts.logged.String(), "the client speaks HTTP"); n != 1 {
		t.Errorf("%d lines", n)
	}
	ts.logLimit.Close()
	if want := `kind="closed connections" repeated=19`; !strings.Contains(ts.logged.String(), want) {
		t.Errorf("the log lacks %s:\n%s", want, ts.logged.String())
	}
}

// Many clients connect, and send nothing or only part of a request. Their connections must use
// little memory, and must be closed after connections.max.idle.ms.
func TestHalfOpenConnectionsAreCheapAndTimeOut(t *testing.T) {
	n := kit.Size(300, 2000)
	// The idle timeout is long enough to open all connections before the first expires.
	ts := start(t, map[string]string{"connections.max.idle.ms": "20000"})
	var before, after runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	for i := range n {
		c := ts.dial()
		switch i % 3 {
		case 0:
			c.Write([]byte{0x00, 0x40}) // half a length
		case 1:
			c.Write([]byte{0x06, 0x40, 0x00, 0x00, 0, 0}) // announces 100 MB, sends two bytes
		}
	}
	kit.Until(t, "all are open", func() bool { return ts.connections() == n })
	ts.alive()
	runtime.ReadMemStats(&after)
	if per := (after.HeapInuse - before.HeapInuse) / uint64(n); per > 100<<10 {
		t.Errorf("%d bytes of heap for each connection", per)
	}
	if err := ts.live.Update(map[string]string{"connections.max.idle.ms": "1000"}, nil); err != nil {
		t.Fatal(err)
	}
	kit.Until(t, "all are closed", func() bool { return ts.connections() == 0 })
}

// Concurrent requests need more memory than queued.max.request.bytes allows. The server must delay
// them to bound its memory use, but must answer them all.
func TestRequestMemoryIsBounded(t *testing.T) {
	ts := start(t, map[string]string{"queued.max.request.bytes": "200000", "socket.request.max.bytes": "200000"})
	var wg sync.WaitGroup
	var mu sync.Mutex
	most := int64(0)
	for range 20 {
		c := ts.dial()
		wg.Go(func() {
			for range 5 {
				req := produce(150_000)
				c.Send(req)
				if _, err := c.TryReceive(req, c.Corr); err != nil {
					t.Error(err)
				}
				used, _ := ts.memory()
				mu.Lock()
				most = max(most, used)
				mu.Unlock()
			}
		})
	}
	wg.Wait()
	if most > 200_000+200_000 {
		t.Errorf("%d bytes were in use", most)
	}
	kit.Until(t, "the budget is released", func() bool {
		used, waiting := ts.memory()
		return used == 0 && waiting == 0
	})
	if got := ts.produced.Load(); got != 100 {
		t.Errorf("%d requests were served, want 100", got)
	}
}

// Some clients stall in the middle of a request, and together hold all of queued.max.request.bytes.
// They must not block other clients for long.
func TestHalfFramesReleaseTheBudget(t *testing.T) {
	ts := start(t, map[string]string{"queued.max.request.bytes": "200000", "socket.request.max.bytes": "200000"})
	limits := *ts.limits.Load()
	limits.frameGrace = 10 * time.Millisecond
	ts.limits.Store(&limits)
	for range 4 {
		half := append(binary.BigEndian.AppendUint32(nil, 150_000), make([]byte, 100)...)
		if _, err := ts.dial().Net.Write(half); err != nil {
			t.Fatal(err)
		}
	}
	kit.Until(t, "the budget is used up", func() bool {
		used, _ := ts.memory()
		return used > 150_000
	})
	c := ts.dial()
	if err := c.Net.SetDeadline(time.Now().Add(kit.Patience)); err != nil {
		t.Fatal(err)
	}
	req := produce(150_000)
	c.Send(req)
	if _, err := c.TryReceive(req, c.Corr); err != nil {
		t.Error(err)
	}
}

func TestServerSurvivesRandomBytes(t *testing.T) {
	t.Parallel()
	ts := start(t, map[string]string{"connections.max.idle.ms": "3000"})
	t.Logf("seed %d", kit.Seed())
	r := rand.New(rand.NewPCG(kit.Seed(), 6))
	for range 300 {
		c := ts.dial()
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
	ts.alive()
	kit.Until(t, "all connections are forgotten", func() bool { return ts.connections() == 0 })
}

// With connections.max.idle.ms=-1 a connection may be idle, and a request may take any time to
// arrive.
func TestIdleTimeoutCanBeTurnedOff(t *testing.T) {
	ts := start(t, map[string]string{"connections.max.idle.ms": "-1"})
	kit.Do[*kmsg.ProduceResponse](ts.dial(), produce(1<<20))
	synctest.Test(t, func(t *testing.T) {
		answer := func(_ context.Context, r *Request) { r.Reply(r.Body.ResponseKind()) }
		s := New(Options{Config: config.NewLive(ts.live.Load()), APIs: NewTable(API{Key: kmsg.Produce, Min: 3, Max: 13, Serve: answer})})
		defer s.Close(t.Context())
		l := make(pipes)
		defer close(l)
		go s.Serve("PLAINTEXT", l)
		near, far := net.Pipe()
		l <- far
		c, req := kit.Over(t, near), produce(1<<20)
		frame := c.Encode(req)
		for _, half := range [][]byte{frame[:len(frame)/2], frame[len(frame)/2:]} {
			time.Sleep(time.Hour)
			c.Write(half)
		}
		c.Receive(req, c.Corr)
	})
}

// A connection is not idle while its last response is being written, however long ago the request
// came.
func TestConnectionIsNotIdleWhileItsResponseIsWritten(t *testing.T) {
	values, _, err := config.ParseBroker(map[string]string{"node.id": "1", "connections.max.idle.ms": "60000"})
	if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		waiting := make(chan *Request, 1)
		wait := func(_ context.Context, r *Request) { waiting <- r }
		s := New(Options{Config: config.NewLive(values), APIs: NewTable(API{Key: kmsg.Metadata, Min: 0, Max: 13, Serve: wait})})
		defer s.Close(t.Context())
		l := make(pipes)
		defer close(l)
		go s.Serve("PLAINTEXT", l)
		near, far := net.Pipe()
		l <- far
		c, req := kit.Over(t, near), kmsg.NewPtrMetadataRequest()
		c.Send(req)
		r := <-waiting
		time.Sleep(time.Hour)
		r.Reply(req.ResponseKind())
		time.Sleep(30 * time.Second) // a pipe has no buffer, so the write lasts until the client reads
		c.Receive(req, c.Corr)
		answered := time.Now()
		if _, err := near.Read(make([]byte, 1)); err == nil || time.Since(answered) < time.Minute {
			t.Errorf("%v after %v, want the end of the connection after a minute or more", err, time.Since(answered))
		}
	})
}

// A login or a lookup must not queue behind requests that were sent in advance.
func TestOnlyARequestOfAnotherAPIHurriesTheWaitingOnes(t *testing.T) {
	values, _, err := config.ParseBroker(map[string]string{"node.id": "1"})
	if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		var waiting []*Request
		wait := func(_ context.Context, r *Request) {
			waiting = append(waiting, r)
			r.OnOtherRequest(func() {
				for _, r := range waiting {
					r.Reply(r.Body.ResponseKind())
				}
			})
		}
		s := New(Options{Config: config.NewLive(values), APIs: NewTable(
			API{Key: kmsg.Metadata, Min: 0, Max: 13, Serve: wait},
			API{Key: kmsg.ApiVersions, Min: 0, Max: 4, Serve: func(_ context.Context, r *Request) { r.Reply(r.Body.ResponseKind()) }},
		)})
		defer s.Close(t.Context())
		l := make(pipes)
		defer close(l)
		go s.Serve("PLAINTEXT", l)
		near, far := net.Pipe()
		l <- far
		defer near.Close() // Otherwise Close would wait for unanswered requests.
		c := kit.Over(t, near)
		req, other := kmsg.NewPtrMetadataRequest(), kmsg.NewPtrApiVersionsRequest()
		c.Send(req, req)
		if !c.Silent(time.Minute) {
			t.Fatal("a request of the same API has ended the wait")
		}
		c.Send(other)
		c.Receive(req, c.Corr-2)
		c.Receive(req, c.Corr-1)
		c.Receive(other, c.Corr)
	})
}
