package membership

import (
	"fmt"
	"log/slog"
	"net"
	"testing"
	"time"

	"gregor/internal/controller/journal/raft"
	"gregor/internal/network/listeners"
	"gregor/internal/network/peer"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// listenAtStartup runs the temporary server of a starting node on a free port. It returns the
// server and the port.
func listenAtStartup(t *testing.T, who func() peer.Identity) (*startupServer, int) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	g := newStartupServer([]*listeners.Bound{{Socket: l}}, who, func(string, Caller) {},
		newStartupLogins(nil, slog.New(slog.DiscardHandler)), diagnosis{})
	t.Cleanup(func() { g.stop(); l.Close() })
	return g, l.Addr().(*net.TCPAddr).Port
}

// A temporary server answers connections while the node starts. When it stops, it must leave the
// listener open for the real server.
func TestStartupServerLeavesTheListenerOpen(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	g := newStartupServer([]*listeners.Bound{{Socket: l}}, func() peer.Identity {
		return peer.Identity{}
	}, nil, newStartupLogins(nil, slog.New(slog.DiscardHandler)), diagnosis{})
	idle, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer idle.Close()
	// A connection that is not accepted yet would stay in the listener's backlog, and stop would
	// not close it.
	kit.Until(t, "the startup server has accepted the connection", func() bool {
		g.mu.Lock()
		defer g.mu.Unlock()
		return len(g.conns) == 1
	})
	g.stop()
	g.stop()
	if _, err := idle.Read(make([]byte, 1)); err == nil {
		t.Error("a connection is still open after the startup server stopped")
	}
	c, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	next, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	next.Close()
}

// The server must close a connection that sends garbage, and keep serving other connections.
func TestStartupServerSurvivesInvalidBytes(t *testing.T) {
	g, port := listenAtStartup(t, func() peer.Identity { return peer.Identity{NodeID: 3} })
	for _, b := range [][]byte{{0, 0, 0, 2, 1, 1}, {0x7f, 0xff, 0xff, 0xff}, {0xff, 0xff, 0xff, 0xff}, []byte("GET / HTTP/1.1\r\n\r\n"),
		{0, 0, 0, 10, 0, 3, 0, 9, 0, 0, 0, 1, 0xff, 0xff}, {0, 0, 0, 12, 0x67, 0x73, 0, 0, 0, 0, 0, 1, 0xff, 0xff, 0xff, 0xff}} {
		c := kit.Dial(t, fmt.Sprintf("127.0.0.1:%d", port))
		c.Write(b)
		c.Ended()
	}
	if id, err := (asker{self: g.who}).hello(kit.Context(t), fmt.Sprintf("127.0.0.1:%d", port)); err != nil || id.NodeID != 3 {
		t.Errorf("afterwards: %+v, %v", id, err)
	}
}

func TestIdleConnectionsDoNotBlockTheStartupServer(t *testing.T) {
	g, port := listenAtStartup(t, func() peer.Identity { return peer.Identity{NodeID: 3} })
	addr := fmt.Sprintf("127.0.0.1:%d", port)
	oldest := kit.Dial(t, addr)
	for range maxStartupConns - 1 {
		kit.Dial(t, addr)
	}
	if _, err := (asker{self: g.who}).hello(kit.Context(t), addr); err != nil {
		t.Fatal(err)
	}
	oldest.Ended()
}

func TestStartupServerDoesNotAnswerApacheNodes(t *testing.T) {
	g := newStartupServer(nil, nil, nil, newStartupLogins(nil, slog.New(slog.DiscardHandler)), diagnosis{})
	for software, want := range map[string]bool{"apache-kafka-java": false, peer.SoftwareName: true} {
		req := &kmsg.ApiVersionsRequest{Version: 4, ClientSoftwareName: software, ClientSoftwareVersion: "apache-kafka-java"}
		frame := kmsg.NewRequestFormatter().AppendRequest(nil, req, 1)
		if answered := g.answer(frame[4:], new(unauthenticatedConn)) != nil; answered != want {
			t.Errorf("%s: answered %v", software, answered)
		}
	}
}

// While a node starts, it must record which other nodes contact it, and whether they already belong
// to a cluster.
func TestStartupServerRecordsCallers(t *testing.T) {
	for _, c := range []struct {
		clientID string
		req      kmsg.Request
		want     Caller
	}{
		{"adminclient-1", &kmsg.ApiVersionsRequest{}, Caller{}},
		{"node-2", &peer.HelloRequest{From: peer.Identity{NodeID: 2}}, Caller{NodeID: 2, New: true}},
		{"node-2", &peer.HelloRequest{From: peer.Identity{NodeID: 2, ClusterID: "c", HasPast: true}},
			Caller{NodeID: 2, ClusterID: "c", HasPast: true}},
		{"raft-client-4", &kmsg.ApiVersionsRequest{}, Caller{NodeID: 4}},
		{"raft-client-3", &raft.MessageRequest{ClusterID: "c"}, Caller{NodeID: 3, ClusterID: "c", Voter: true}},
	} {
		var got Caller
		g := newStartupServer(nil, func() peer.Identity {
			return peer.Identity{}
		}, func(_ string, c Caller) { got = c }, newStartupLogins(nil, slog.New(slog.DiscardHandler)), diagnosis{})
		frame := kmsg.NewRequestFormatter(kmsg.FormatterClientID(c.clientID)).AppendRequest(nil, c.req, 1)
		g.answer(frame[4:], new(unauthenticatedConn))
		if got != c.want {
			t.Errorf("%T of %s: got %+v, want %+v", c.req, c.clientID, got, c.want)
		}
	}
}

func TestOnlyALargeClockSkewIsReported(t *testing.T) {
	asked := time.UnixMilli(1_700_000_000_000)
	answered := asked.Add(100 * time.Millisecond)
	for _, off := range []time.Duration{0, 30 * time.Second, -30 * time.Second, time.Hour, -time.Hour} {
		want := time.Duration(0)
		if off.Abs() > maxClockSkew {
			want = off
		}
		skew := clockSkew(peer.Identity{ClockMs: asked.Add(off).UnixMilli()}, asked, answered)
		if (skew - want).Abs() > time.Second {
			t.Errorf("clock differs by %v, clockSkew returned %v", off, skew)
		}
	}
}
