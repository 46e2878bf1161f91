package node

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gregor/internal/base/logging"
	"gregor/internal/metadata"
	"gregor/internal/mirror"
	"gregor/internal/mirror/operate"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// mirrorGoroutines returns an error with a goroutine of the mirrors, if the process has one.
func mirrorGoroutines() error {
	stacks := make([]byte, 8<<20)
	for stack := range strings.SplitSeq(string(stacks[:runtime.Stack(stacks, true)]), "\n\n") {
		if strings.Contains(stack, "gregor/internal/mirror") {
			return fmt.Errorf("a goroutine works for mirrors:\n%s", stack)
		}
	}
	return nil
}

// mirrorOrders lets a cluster of one node follow the topic "orders" of another.
func mirrorOrders(t *testing.T, target, source *Node) *operate.Operator {
	broker := kit.Client(t, target.Addr("")).SeedBrokers()[0]
	o := &operate.Operator{Client: func(int32) kmsg.Requestor { return broker }, Out: t.Output()}
	kit.CreateTopic(t, source.Addr(""), "orders", 3)
	kit.Produce(t, kit.Client(t, source.Addr("")), &kgo.Record{Topic: "orders"})
	definition := operate.Change{Source: new(source.Addr("")), Topics: new("orders"), Groups: new(".*")}.Define("dr")
	kit.Must(t, o.Create(kit.Context(t), definition))
	return o
}

// mirrorRequestCounter counts the requests with the client id of a mirror, to either cluster. A new
// connection sends one at once.
type mirrorRequestCounter struct {
	net.Conn
	count *atomic.Int64
}

func (c mirrorRequestCounter) Write(b []byte) (int, error) {
	if bytes.Contains(b, []byte("-mirror")) {
		c.count.Add(1)
	}
	return c.Conn.Write(b)
}

// Each timer of the mirrors belongs to one of their goroutines, or to a question of a tool.
func TestANodeWithoutMirrorsHasNoGoroutineAndNoConnectionForThem(t *testing.T) {
	var requests atomic.Int64
	n, err := Start(t.Context(), Options{
		Config: values(t, map[string]string{"listeners": "PLAINTEXT://127.0.0.1:0", "log.dirs": t.TempDir()}),
		Logs:   logging.New(t.Output(), slog.LevelInfo),
		Dial: func(ctx context.Context, addr string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
			if err != nil {
				return nil, err
			}
			return mirrorRequestCounter{conn, &requests}, nil
		},
	})
	kit.Must(t, err)
	t.Cleanup(func() { stop(t, n) })
	kit.CreateTopic(t, n.Addr(""), "own", 3)
	kit.Produce(t, kit.Client(t, n.Addr("")), &kgo.Record{Topic: "own"})
	kit.Must(t, mirrorGoroutines())
	if got := requests.Load(); got > 0 {
		t.Errorf("a node without mirrors has sent %d requests for them", got)
	}

	o := mirrorOrders(t, n, run(t, t.TempDir()))
	if mirrorGoroutines() == nil || requests.Load() == 0 {
		t.Fatal("the test does not notice the goroutines or the connections of a mirror")
	}
	kit.Must(t, o.Failover(kit.Context(t), operate.Takeover{Mirror: "dr", Execute: true}))
	kit.Must(t, o.Delete(kit.Context(t), "dr"))
	kit.Eventually(t, mirrorGoroutines)
}

func TestANodeStopsAtOnceWhileTheSourceOfItsMirrorIsSilent(t *testing.T) {
	n, source := run(t, t.TempDir()), run(t, t.TempDir())
	o := mirrorOrders(t, n, source)
	addr := source.Addr("")
	stop(t, source)
	silent, err := net.Listen("tcp", addr)
	kit.Must(t, err)
	var waiting atomic.Int64
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	defer silent.Close()
	running.Go(func() {
		for conn, err := silent.Accept(); err == nil; conn, err = silent.Accept() {
			waiting.Add(1)
			running.Go(func() {
				defer waiting.Add(-1)
				defer conn.Close()
				defer context.AfterFunc(t.Context(), func() { conn.Close() })()
				_, _ = io.Copy(io.Discard, conn)
			})
		}
	})
	// The questions of tools wait for the source too, two of them on connections of their own.
	probed := &metadata.Mirror{Name: "new", State: metadata.MirrorFollowing, Source: addr, Topics: ".*"}
	for _, kind := range []mirror.Kind{mirror.AskProbe, mirror.AskEnds, mirror.AskRound} {
		running.Go(func() {
			_, _ = mirror.Ask(kit.Context(t), o.Client(mirror.AnyBroker), mirror.Question{Kind: kind, Mirror: "dr", Definition: probed})
		})
	}
	kit.Until(t, "three connections wait for the source", func() bool { return waiting.Load() >= 3 })

	began := time.Now()
	stop(t, n)
	kit.AtMost(t, "the stop", time.Since(began), 2*time.Second)
	kit.Until(t, "the connections to the source are closed", func() bool { return waiting.Load() == 0 })
	kit.Eventually(t, mirrorGoroutines)
}
