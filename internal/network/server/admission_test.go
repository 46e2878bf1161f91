package server

import (
	"strings"
	"testing"
	"time"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestConnectionsPerIPAreLimited(t *testing.T) {
	ts := start(t, map[string]string{"max.connections.per.ip": "3"})
	for range 3 {
		ask(ts.dial())
	}
	ts.dial().Ended()
	kit.Until(t, "the refused connection is logged", func() bool { return strings.Contains(ts.logged.String(), "max.connections.per.ip") })
	// An address can have its own limit, and a change applies at once.
	if err := ts.live.Update(map[string]string{"max.connections.per.ip.overrides": "127.0.0.1:4"}, nil); err != nil {
		t.Fatal(err)
	}
	ask(ts.dial())
	ts.dial().Ended()
}

// A connection above max.connections waits until another one closes, or until the limit is raised.
func TestConnectionAboveTheLimitWaits(t *testing.T) {
	ts := start(t, map[string]string{"max.connections": "2"})
	first := ts.dial()
	ask(first)
	ask(ts.dial())
	third := ts.dial()
	third.Send(kmsg.NewPtrApiVersionsRequest())
	kit.Until(t, "the wait is logged", func() bool { return strings.Contains(ts.logged.String(), "limit=max.connections") })
	if ts.connections() != 2 {
		t.Errorf("%d connections", ts.connections())
	}
	kit.ExpectProblems(t, ts.problems.ReportTo, "connections_limited listener PLAINTEXT")
	first.Net.Close()
	third.Receive(kmsg.NewPtrApiVersionsRequest(), third.Corr)
	kit.ExpectProblems(t, ts.problems.ReportTo)
	fourth := ts.dial()
	fourth.Send(kmsg.NewPtrApiVersionsRequest())
	if err := ts.live.Update(map[string]string{"max.connections": "3"}, nil); err != nil {
		t.Fatal(err)
	}
	fourth.Receive(kmsg.NewPtrApiVersionsRequest(), fourth.Corr)
}

// twoListeners starts a server with one listener for clients and one for other brokers. The
// returned function connects to the listener with the given name.
func twoListeners(t *testing.T, props map[string]string) (ts *testServer, at func(listener string) *kit.Conn) {
	t.Helper()
	all := map[string]string{
		"listeners": "PLAINTEXT://127.0.0.1:0,INSIDE://127.0.0.1:2,CONTROLLER://127.0.0.1:1", "inter.broker.listener.name": "INSIDE",
		"listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,INSIDE:PLAINTEXT,CONTROLLER:PLAINTEXT",
	}
	for k, v := range props {
		all[k] = v
	}
	ts = start(t, all)
	inside := ts.listen("INSIDE")
	kit.Until(t, "both listeners are open", func() bool {
		ts.mu.Lock()
		defer ts.mu.Unlock()
		return len(ts.listeners) == 2
	})
	return ts, func(listener string) *kit.Conn {
		t.Helper()
		if listener == "INSIDE" {
			return kit.Dial(t, inside)
		}
		return ts.dial()
	}
}

// Clients have used up max.connections. Another broker must still be able to connect. To make room,
// the server disconnects the client that has been idle longest.
func TestMaxConnectionsExemptsBrokers(t *testing.T) {
	ts, at := twoListeners(t, map[string]string{"max.connections": "3"})
	oldest, other, newest := at("PLAINTEXT"), at("PLAINTEXT"), at("PLAINTEXT")
	for _, c := range []*kit.Conn{oldest, other, newest} {
		ask(c)
		ts.awaitWriters()
	}
	ask(at("INSIDE"))
	oldest.Ended()
	ask(other)
	kit.Until(t, "one connection is closed", func() bool { return ts.connections() == 3 })
	// Lowering the limit closes another client connection, but not the inter-broker connection.
	if err := ts.live.Update(map[string]string{"max.connections": "2"}, nil); err != nil {
		t.Fatal(err)
	}
	newest.Ended()
	ask(other)
}

// A listener can have its own limits.
func TestListenerHasItsOwnConnectionLimit(t *testing.T) {
	ts, at := twoListeners(t, map[string]string{"listener.name.plaintext.max.connections": "1"})
	first := at("PLAINTEXT")
	ask(first)
	second := at("PLAINTEXT")
	second.Send(kmsg.NewPtrApiVersionsRequest())
	kit.Until(t, "the wait is logged", func() bool {
		return strings.Contains(ts.logged.String(), "limit=listener.name.plaintext.max.connections")
	})
	for range 3 {
		ask(at("INSIDE"))
	}
	if err := ts.live.Update(nil, map[string]string{"listener.name.plaintext.max.connections": "2"}); err != nil {
		t.Fatal(err)
	}
	second.Receive(kmsg.NewPtrApiVersionsRequest(), second.Corr)
}

// If an address opens connections too fast, the next one is closed after a delay. Other addresses
// can connect.
func TestAddressAboveItsRateIsDisconnected(t *testing.T) {
	ts := start(t, map[string]string{"quota.window.num": "2"})
	ts.SetIPQuotas(map[string]int{"localhost": 3, "10.1.2.3": 1})
	kit.Until(t, "the name is resolved", func() bool {
		ts.mu.Lock()
		defer ts.mu.Unlock()
		return ts.quotas.ipLimits["127.0.0.1"] == 3
	})
	for range 3 {
		ask(ts.dial())
	}
	kit.Until(t, "one connection is refused", func() bool {
		ts.dial()
		return strings.Contains(ts.logged.String(), "connection_creation_rate")
	})
	ts.SetIPQuotas(map[string]int{"10.1.2.3": 1})
	ask(ts.dial())
	ts.SetIPQuotas(map[string]int{"": 1, "127.0.0.1": 1000})
	ask(ts.dial())
}

// Connections above max.connection.creation.rate wait, and are then served.
func TestConnectionsAboveTheBrokersRateWait(t *testing.T) {
	ts, at := twoListeners(t, map[string]string{"quota.window.num": "2", "max.connection.creation.rate": "2"})
	for range 2 {
		ask(at("PLAINTEXT"))
	}
	kit.Until(t, "a connection waits", func() bool {
		began := time.Now()
		ask(at("PLAINTEXT"))
		return time.Since(began) > 100*time.Millisecond
	})
	if err := ts.live.Update(map[string]string{"max.connection.creation.rate": "1000"}, nil); err != nil {
		t.Fatal(err)
	}
	ask(at("PLAINTEXT"))
}

// A listener can have its own max.connection.creation.rate.
func TestListenerHasItsOwnConnectionRate(t *testing.T) {
	ts, at := twoListeners(t, map[string]string{"quota.window.num": "2", "listener.name.inside.max.connection.creation.rate": "2"})
	for range 20 {
		ask(at("PLAINTEXT"))
	}
	kit.Until(t, "a connection waits", func() bool {
		began := time.Now()
		ask(at("INSIDE"))
		return time.Since(began) > 100*time.Millisecond
	})
	if err := ts.live.Update(nil, map[string]string{"listener.name.inside.max.connection.creation.rate": "1000"}); err != nil {
		t.Fatal(err)
	}
	ask(at("INSIDE"))
}
