package zk

import (
	"context"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"testing"

	"gregor/internal/network/peer"
	"gregor/internal/zookeeper"
	"gregor/test/kit"
)

// tryConnect connects a client and closes it again. The addresses in aliases lead to other ones.
func tryConnect(t *testing.T, connect string, aliases map[string]string) error {
	dial := func(ctx context.Context, addr string) (net.Conn, error) {
		if addr == "down:1" {
			return nil, io.ErrClosedPipe
		}
		return peer.DialTCP(ctx, aliases[addr])
	}
	c, err := Connect(t.Context(), Options{Connect: connect, ConnectionTimeout: kit.Patience, Dial: dial})
	if err == nil {
		c.Close()
	}
	return err
}

func wantSeparate(t *testing.T, err error) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), "these servers share no data") {
		t.Errorf("got %v, want a refusal of the second server", err)
	}
}

func TestBrokersThatStartTogetherRefuseSeveralStandaloneServers(t *testing.T) {
	a, b := newWorldAt(t, "", zookeeper.Secure{}), newWorldAt(t, "", zookeeper.Secure{})
	var brokers sync.WaitGroup
	for range 4 {
		brokers.Go(func() {
			wantSeparate(t, tryConnect(t, "a:1,down:1,b:1/kafka", map[string]string{"a:1": a.servers, "b:1": b.servers}))
		})
	}
	brokers.Wait()
}

// The members of an ensemble that have become standalone all have the cluster.
func TestStandaloneServersWithTheSameZnodesAreRefused(t *testing.T) {
	a := newWorldAt(t, "", zookeeper.Secure{})
	kit.Must(t, tryConnect(t, "a:1", map[string]string{"a:1": a.servers}))
	b := &world{t: t, config: a.config}
	b.config.DataDir, b.config.ClientPort = t.TempDir(), 0
	kit.Must(t, os.CopyFS(b.config.DataDir, os.DirFS(a.config.DataDir)))
	b.startServer()
	defer b.stopServer()
	wantSeparate(t, tryConnect(t, "a:1,b:1", map[string]string{"a:1": a.servers, "b:1": b.servers}))
}

func TestOneStandaloneServerMayHaveSeveralAddresses(t *testing.T) {
	w := newWorldAt(t, "", zookeeper.Secure{})
	kit.Must(t, tryConnect(t, "a:1,down:1,b:1,a:1/kafka", map[string]string{"a:1": w.servers, "b:1": w.servers}))
	names, _, err := w.plain.Children("/kafka" + ownPath)
	if err != nil || strings.Contains(strings.Join(names, " "), "server-") {
		t.Errorf("got the znodes %q (%v), want no marker", names, err)
	}
}
