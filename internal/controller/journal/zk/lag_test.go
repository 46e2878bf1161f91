package zk

import (
	"context"
	"encoding/binary"
	"net"
	"os"
	"sync"
	"testing"

	"gregor/internal/zookeeper"
	"gregor/test/kit"
)

// lagging imitates a ZooKeeper server that has fallen behind its ensemble. A new session reads
// stale data until it sends a sync request. It is implemented as a proxy in front of two servers:
// one with the current data, and one with an older copy.
type lagging struct {
	listener net.Listener
	now, old string // the addresses of the up-to-date server and the stale one
	mu       sync.Mutex
	clients  []net.Conn
	reads    int // reads answered with old data
}

// lag starts a ZooKeeper server that has the current data of the test's main server, but receives
// no later changes.
func (w *world) lag() *lagging {
	w.t.Helper()
	c := w.config
	c.DataDir, c.ClientPort = w.t.TempDir(), 0
	if err := os.CopyFS(c.DataDir, os.DirFS(w.config.DataDir)); err != nil {
		w.t.Fatal(err)
	}
	old, err := zookeeper.Start(w.t.Context(), c, nil)
	if err != nil {
		w.t.Fatal(err)
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		w.t.Fatal(err)
	}
	l := &lagging{listener: listener, now: w.servers, old: old.Addr().String()}
	var conns sync.WaitGroup
	conns.Go(func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			l.mu.Lock()
			l.clients = append(l.clients, client)
			l.mu.Unlock()
			conns.Go(func() { l.serve(client) })
		}
	})
	w.t.Cleanup(func() {
		_ = listener.Close()
		l.mu.Lock()
		for _, c := range l.clients {
			_ = c.Close()
		}
		l.mu.Unlock()
		conns.Wait()
		_ = old.Close(context.Background())
	})
	return l
}

// These are ZooKeeper's opcodes for the read requests and for the sync request.
const (
	opExists, opGetData, opGetChildren, opGetChildren2 = 3, 4, 8, 12
	opSync                                             = 9
)

// serve proxies a client's session to the up-to-date server. Until the client sends a sync request,
// its reads go to the stale server instead.
func (l *lagging) serve(client net.Conn) {
	defer client.Close()
	now, err := net.Dial("tcp", l.now)
	if err != nil {
		return
	}
	defer now.Close()
	old, err := net.Dial("tcp", l.old)
	if err != nil {
		return
	}
	defer old.Close()
	hello, err := readFrame(client)
	if err != nil {
		return
	}
	// Open a separate session on the stale server: copy the connect request, and clear its last
	// seen zxid and its session id.
	own := append([]byte{}, hello...)
	clear(own[8:16])
	clear(own[20:28])
	if _, err := old.Write(own); err != nil {
		return
	}
	if _, err := readFrame(old); err != nil {
		return
	}
	if _, err := now.Write(hello); err != nil {
		return
	}

	var answering sync.Mutex
	var answers sync.WaitGroup
	defer answers.Wait()
	defer now.Close()
	answers.Go(func() {
		defer client.Close()
		for {
			frame, err := readFrame(now)
			if err != nil {
				return
			}
			answering.Lock()
			_, err = client.Write(frame)
			answering.Unlock()
			if err != nil {
				return
			}
		}
	})
	synced := false
	for {
		frame, err := readFrame(client)
		if err != nil {
			return
		}
		switch opOf(frame) {
		case opSync:
			synced = true
		case opExists, opGetData, opGetChildren, opGetChildren2:
			if synced {
				break
			}
			l.mu.Lock()
			l.reads++
			l.mu.Unlock()
			if _, err := old.Write(frame); err != nil {
				return
			}
			answer, err := readFrame(old)
			if err != nil {
				return
			}
			answering.Lock()
			_, err = client.Write(answer)
			answering.Unlock()
			if err != nil {
				return
			}
			continue
		}
		if _, err := now.Write(frame); err != nil {
			return
		}
	}
}

// readFrame reads a message with its length prefix.
func readFrame(c net.Conn) ([]byte, error) {
	frame := make([]byte, 4)
	if _, err := readFull(c, frame); err != nil {
		return nil, err
	}
	frame = append(frame, make([]byte, binary.BigEndian.Uint32(frame))...)
	_, err := readFull(c, frame[4:])
	return frame, err
}

// A broker's session expires, and the broker reconnects to a ZooKeeper server that has fallen
// behind. That server has an older end of the metadata log. The broker must not conclude that
// ZooKeeper was restored from a backup.
func TestLaggingServerIsNotMistakenForABackup(t *testing.T) {
	w := newWorld(t)
	if w.server == nil {
		t.Skip("needs its own server")
	}
	a, b := w.join(1), w.join(2)
	leader := w.settled(a, b)
	follower := without(leader, a, b)[0]
	if err := follower.client.Register(t.Context(), BrokerInfo{ID: follower.id}); err != nil {
		t.Fatal(err)
	}
	l := w.lag()
	w.all(leader.mustAppend("later"), a, b)
	follower.link.mu.Lock()
	follower.link.via = l.listener.Addr().String()
	follower.link.mu.Unlock()
	registered := w.stat(brokerPath(follower.id))
	follower.expire()
	kit.Until(w.t, "registered again", func() bool {
		found, stat, _ := w.plain.Exists(w.path(brokerPath(follower.id)))
		return found && stat.EphemeralOwner != registered.EphemeralOwner || follower.failure() != nil
	})
	latest := leader.mustAppend("latest")
	kit.Until(w.t, "the follower has it", func() bool { return follower.has(latest) || follower.failure() != nil })
	if err := follower.failure(); err != nil {
		t.Fatal(err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.reads > 0 {
		t.Errorf("%d reads returned older data than earlier ones", l.reads)
	}
	w.check()
}
