package membership

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gregor/internal/config"
	"gregor/internal/listeners"
	"gregor/internal/peer"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// greeted opens a listener with a greeter and returns its port.
func greeted(t *testing.T, who func() peer.Identity) (*greeter, int) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	g := greet([]*listeners.Bound{{Socket: l}}, who)
	t.Cleanup(func() { g.stop(); l.Close() })
	return g, l.Addr().(*net.TCPAddr).Port
}

func finder(self func() peer.Identity, out io.Writer) *discovery {
	return &discovery{asker: asker{self: self}, log: slog.New(slog.NewTextHandler(out, nil)), now: time.Now}
}

// Three voters with empty directories agree on one cluster id.
func TestDiscoveryAgrees(t *testing.T) {
	var ids [3]atomic.Pointer[peer.Identity]
	var voters []config.Voter
	for i := range ids {
		ids[i].Store(&peer.Identity{NodeID: int32(i + 1), Controller: true, ClockMs: time.Now().UnixMilli()})
		_, port := greeted(t, func() peer.Identity { return *ids[i].Load() })
		voters = append(voters, config.Voter{ID: int32(i + 1), Host: "127.0.0.1", Port: port})
	}
	var wg sync.WaitGroup
	for i := range ids {
		wg.Go(func() {
			var out bytes.Buffer
			v, err := finder(func() peer.Identity { return *ids[i].Load() }, &out).voter(kit.Context(t), false, voters)
			if err != nil || v.joining {
				t.Errorf("voter %d: %+v, %v", i+1, v, err)
			}
			id := *ids[i].Load()
			if id.ClusterID = v.clusterID; id.ClusterID == "" {
				id.ClusterID = fmt.Sprintf("made by %d", i+1)
			}
			ids[i].Store(&id)
		})
	}
	wg.Wait()
	for i := range ids {
		if got := ids[i].Load().ClusterID; got != "made by 1" {
			t.Errorf("voter %d belongs to cluster %q", i+1, got)
		}
	}
}

// A voter that cannot be reached is named in the log and the error, and waiting ends with the context.
func TestDiscoverySaysWhoIsMissing(t *testing.T) {
	t.Parallel()
	port := kit.FreePort(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var out kit.Buffer
	self := func() peer.Identity { return peer.Identity{NodeID: 1, Controller: true} }
	ended := make(chan error, 1)
	go func() {
		_, err := finder(self, &out).voter(ctx, false, []config.Voter{{ID: 1}, {ID: 2, Host: "127.0.0.1", Port: port}})
		ended <- err
	}()
	missing := fmt.Sprintf("2@127.0.0.1:%d", port)
	kit.AwaitText(t, out.String, missing, "refused", "kafka-storage format")
	cancel()
	err := kit.Receive(t, "the end of the search", ended)
	if !errors.Is(err, context.Canceled) || !strings.Contains(err.Error(), missing) {
		t.Errorf("got %v, want the context's error and %s", err, missing)
	}
}

func TestObserverTakesTheClusterID(t *testing.T) {
	now := time.Now() // both clocks stand still, so that their difference does not depend on how long the answer takes
	_, undecided := greeted(t, func() peer.Identity { return peer.Identity{NodeID: 1} })
	_, decided := greeted(t, func() peer.Identity {
		return peer.Identity{NodeID: 2, ClusterID: "c", ClockMs: now.Add(time.Hour).UnixMilli()}
	})
	var out bytes.Buffer
	d := finder(func() peer.Identity { return peer.Identity{NodeID: 9} }, &out)
	d.now = func() time.Time { return now }
	id, err := d.observer(kit.Context(t), []string{fmt.Sprintf("127.0.0.1:%d", undecided), fmt.Sprintf("127.0.0.1:%d", decided)})
	if id != "c" || err != nil {
		t.Errorf("%q, %v", id, err)
	}
	if log := out.String(); !strings.Contains(log, "1h0m") || !strings.Contains(log, "ahead of") {
		t.Errorf("no warning about a clock that differs by an hour: %s", log)
	}
}

// A second process with this node's id is detected at this node's address in controller.quorum.voters.
func TestOwnVoterAddress(t *testing.T) {
	self := peer.Identity{NodeID: 1, Process: [16]byte{1}}
	for want, other := range map[string]peer.Identity{
		"":                                     self,
		"node.id=1 belongs to another process": {NodeID: 1, Process: [16]byte{2}},
		"node 2 answers there":                 {NodeID: 2, Process: [16]byte{2}},
	} {
		_, port := greeted(t, func() peer.Identity { return other })
		var out bytes.Buffer
		d := finder(func() peer.Identity { return self }, &out)
		err := d.checkOwnVoter(kit.Context(t), []config.Voter{{ID: 1, Host: "127.0.0.1", Port: port}})
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

// The greeter leaves the listener open: a client that it refused is served by the next server.
func TestGreeterGivesTheListenerBack(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	g := greet([]*listeners.Bound{{Socket: l}}, func() peer.Identity { return peer.Identity{} })
	idle, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer idle.Close()
	kit.Until(t, "the greeter has accepted the connection", func() bool { // otherwise it is left for the next server
		g.mu.Lock()
		defer g.mu.Unlock()
		return len(g.conns) == 1
	})
	g.stop()
	g.stop()
	if _, err := idle.Read(make([]byte, 1)); err == nil {
		t.Error("a connection is still open after the greeter stopped")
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

// Invalid bytes close their connection, and have no other effect.
func TestGreeterHostile(t *testing.T) {
	g, port := greeted(t, func() peer.Identity { return peer.Identity{NodeID: 3} })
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

func TestGreeterDoesNotAnswerApacheNodes(t *testing.T) {
	g := greet(nil, nil)
	for software, want := range map[string]bool{"apache-kafka-java": false, peer.SoftwareName: true} {
		req := &kmsg.ApiVersionsRequest{Version: 4, ClientSoftwareName: software, ClientSoftwareVersion: "apache-kafka-java"}
		frame := kmsg.NewRequestFormatter().AppendRequest(nil, req, 1)
		if answered := g.answer(frame[4:], new(unauthenticatedConn)) != nil; answered != want {
			t.Errorf("%s: answered %v", software, answered)
		}
	}
}
