package server

import (
	"context"
	"strings"
	"testing"
	"time"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// only returns the server's only connection.
func (ts *testServer) only() (c *Conn) {
	ts.t.Helper()
	kit.Until(ts.t, "there is one connection", func() bool {
		ts.mu.Lock()
		defer ts.mu.Unlock()
		for c = range ts.conns {
		}
		return len(ts.conns) == 1
	})
	return c
}

// While a connection is muted, its requests must wait, even if the server has already read them.
func TestRequestsOfAMutedClientWait(t *testing.T) {
	ts := start(t, nil)
	muted := ts.dial()
	ask(muted)
	const pause = 300 * time.Millisecond
	began := time.Now()
	ts.only().Mute(pause)
	ts.only().Mute(pause / 100) // a shorter time changes nothing
	first, last := kmsg.NewPtrMetadataRequest(), kmsg.NewPtrMetadataRequest()
	muted.Send(first, last)
	muted.Receive(first, muted.Corr-1)
	if took := time.Since(began); took < pause {
		t.Errorf("served after %v", took)
	}
	muted.Receive(last, muted.Corr)
	began = time.Now()
	ask(muted)
	kit.AtMost(t, "the next request", time.Since(began), pause)
}

// While one client is muted, others are served.
func TestMuteSparesOthers(t *testing.T) {
	ts := start(t, nil)
	muted := ts.dial()
	ask(muted)
	ts.only().Mute(time.Hour)
	muted.Send(kmsg.NewPtrMetadataRequest())
	ask(ts.dial())
	if !muted.Silent(time.Millisecond) {
		t.Error("the muted client was answered or disconnected, want it to wait")
	}
}

// Muting a connection must not delay the response to a request that is already being handled.
func TestMutedClientGetsLateResponses(t *testing.T) {
	ts := start(t, nil)
	waiting := make(chan *Request, 1)
	ts.apis.Find(int16(kmsg.Metadata)).Serve = func(_ context.Context, r *Request) {
		r.Conn.Mute(time.Hour)
		waiting <- r
	}
	c := ts.dial()
	req := kmsg.NewPtrMetadataRequest()
	// The server reads both requests at once. The first one mutes the connection, so the second one
	// has to wait.
	c.Send(req, kmsg.NewPtrApiVersionsRequest())
	r := <-waiting
	r.Reply(req.ResponseKind())
	c.Receive(req, 1)
}

// A connection is muted for an hour. A shutdown and connections.max.idle.ms must still close it
// promptly. Its unread request must not count toward queued.max.request.bytes.
func TestMutedClientIsInNobodysWay(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(*testServer) error{
		"close":         func(ts *testServer) error { return ts.Close(t.Context()) },
		"stop listener": func(ts *testServer) error { ts.StopListener(t.Context(), "PLAINTEXT"); return nil },
		"idle": func(ts *testServer) error {
			return ts.live.Update(map[string]string{"connections.max.idle.ms": "200"}, nil)
		},
	} {
		t.Run(name, func(t *testing.T) {
			ts := start(t, map[string]string{"queued.max.request.bytes": "200000", "socket.request.max.bytes": "200000"})
			c := ts.dial()
			ask(c)
			conn := ts.only()
			conn.Mute(time.Hour)
			request := c.Encode(produce(190_000))
			go func() { _, _ = c.Net.Write(request) }()
			other := ts.dial()
			for range 3 {
				kit.Do[*kmsg.ProduceResponse](other, produce(190_000))
			}
			if used, _ := ts.memory(); used > 0 {
				t.Errorf("the muted client's request uses %d bytes", used)
			}
			if err := end(ts); err != nil {
				t.Fatal(err)
			}
			kit.Until(t, "the connection is closed", func() bool { return ts.connections() == 0 })
		})
	}
}

// The connection of another node is not muted.
func TestNodesAreNotMuted(t *testing.T) {
	ts := start(t, nil)
	ts.apis.Find(int16(kmsg.Metadata)).Internode = true
	c := ts.dial()
	kit.Do[*kmsg.MetadataResponse](c, kmsg.NewPtrMetadataRequest())
	ts.only().Mute(time.Hour)
	ask(c)
}

// slow is a fake request-time quota that throttles every request.
type slow struct{ on bool }

func (s *slow) IsOn() bool { return s.on }

func (s *slow) Count(*Request, time.Duration) time.Duration { return 100 * time.Millisecond }

// Both the handler and the request-time quota can throttle a request. The response must carry the
// longer of the two times, and the connection must be muted for that long.
func TestLongestThrottleTimeApplies(t *testing.T) {
	ts := start(t, nil)
	quota := &slow{}
	ts.quota = quota
	throttle := int32(0)
	ts.apis.Find(int16(kmsg.Metadata)).Serve = func(_ context.Context, r *Request) {
		resp := r.Body.ResponseKind().(*kmsg.MetadataResponse)
		resp.ThrottleMillis = throttle
		r.Reply(resp)
	}
	c := ts.dial()
	for _, tc := range []struct {
		own  int32
		on   bool
		want int32
	}{{0, false, 0}, {50, false, 50}, {0, true, 100}, {50, true, 100}, {150, true, 150}} {
		throttle, quota.on = tc.own, tc.on
		req := kmsg.NewPtrMetadataRequest()
		req.Version = 9
		asked := time.Now()
		got := kit.Do[*kmsg.MetadataResponse](c, req).ThrottleMillis
		if got != tc.want {
			t.Errorf("%+v: throttle time %d", tc, got)
		}
		quota.on = false
		ask(c)
		if time.Since(asked) < time.Duration(got)*time.Millisecond {
			t.Errorf("%+v: the next request was served at once", tc)
		}
	}
	if strings.Contains(ts.logged.String(), "panic") {
		t.Error(ts.logged.String())
	}
}
