package controller

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/config"
	"gregor/internal/controller"
	"gregor/internal/controller/journal/raft"
	"gregor/internal/metadata"
	"gregor/internal/network/peer"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// These node ids must not collide with those of the controllers, which are 0 to 2.
const (
	observerID    = 9
	firstBrokerID = 10
)

const retryPause = 50 * time.Millisecond

type cluster struct {
	shape
	t      *testing.T
	id     string
	nodes  []*kit.Server // the controllers, by id
	killed *kit.Server   // the controller that is down, or nil
	addrs  []string
	admin  *link
	all    []*broker

	observer *controller.Controller // follows the metadata log as a real broker does
	fencings atomic.Int64           // how many times the observer has seen a broker fenced
	stopped  int64                  // the number of deliberate broker stops

	longestHeartbeat longest
}

func startCluster(t *testing.T, s shape) *cluster {
	c := &cluster{shape: s, t: t}
	c.startControllers()
	c.id = kit.AwaitMatch(t, func() string {
		// The file does not exist until the controllers have contacted each other.
		text, _ := os.ReadFile(filepath.Join(c.nodes[0].Dir, "meta.properties"))
		return string(text)
	}, `cluster.id=(\S+)\n`)[1]
	c.startObserver()
	c.admin = c.newLink()
	return c
}

func (c *cluster) startControllers() {
	ports := []int{kit.FreePort(c.t), kit.FreePort(c.t), kit.FreePort(c.t)}
	var voters []string
	for id, port := range ports {
		c.addrs = append(c.addrs, fmt.Sprint("127.0.0.1:", port))
		voters = append(voters, fmt.Sprint(id, "@", c.addrs[id]))
	}
	for id, port := range ports {
		settings := []string{
			fmt.Sprint("node.id=", id),
			"process.roles=controller",
			"controller.listener.names=CONTROLLER",
			"listeners=CONTROLLER://" + c.addrs[id],
			"controller.quorum.voters=" + strings.Join(voters, ","),
			fmt.Sprint("metadata.log.max.record.bytes.between.snapshots=", c.snapshotBytes),
		}
		if !c.timed {
			settings = append(settings, "broker.session.timeout.ms=600000")
		}
		c.nodes = append(c.nodes, kit.Start(c.t, kit.Options{Ours: true, Port: port, Extra: settings}))
	}
}

func (c *cluster) startObserver() {
	values, _, err := config.ParseBroker(map[string]string{
		"node.id": "1", "metadata.log.max.record.bytes.between.snapshots": "1000000000000",
	})
	c.must(err)
	log, err := raft.OpenObserver(raft.ObserverOptions{
		Options: raft.Options{Dir: c.t.TempDir(), NodeID: observerID, ClusterID: c.id}, Bootstrap: c.addrs,
	})
	c.must(err)
	c.observer, err = controller.Open(c.t.Context(), controller.Options{
		NodeID: observerID, ClusterID: c.id, Journal: log, Config: config.NewLive(values),
	})
	c.must(err)
	c.t.Cleanup(func() { c.must(c.observer.Close()) })
	c.must(c.observer.AddPublisher(c.t.Context(), c))
	c.await("the first records", func(image *metadata.Image) bool { return len(image.Features()) > 0 })
}

// Publish implements metadata.Publisher.
func (c *cluster) Publish(delta *metadata.Delta, _ *metadata.Image) {
	for _, b := range delta.Brokers() {
		if b.Old != nil && !b.Old.Fenced && b.New.Fenced {
			c.fencings.Add(1)
		}
	}
}

func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) await(what string, holds func(*metadata.Image) bool) {
	c.t.Helper()
	kit.Until(c.t, "the observer has "+what, func() bool { return holds(c.observer.Image()) })
}

func (c *cluster) running() []*kit.Server {
	return slices.DeleteFunc(slices.Clone(c.nodes), func(node *kit.Server) bool { return node == c.killed })
}

func (c *cluster) active() *kit.Server {
	var leader int32
	kit.Until(c.t, "a controller is active", func() bool {
		leader = c.observer.Status().Leader
		return leader >= 0
	})
	return c.nodes[leader]
}

// link is one connection to the active controller.
type link struct {
	mu    sync.Mutex // held during a request
	addrs []string
	at    int // index in addrs
	conn  *peer.Conn
}

func (c *cluster) newLink() *link {
	l := &link{addrs: c.addrs, at: max(int(c.observer.Status().Leader), 0)}
	c.t.Cleanup(l.close)
	return l
}

// ask sends a request to each controller in turn, until it succeeds or fails with a non-retriable
// error. The code function extracts the error code from a response.
func ask[R kmsg.Response](ctx context.Context, l *link, req kmsg.Request, code func(R) int16) (answer R, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, kit.Patience)
	defer cancel()
	for {
		resp, err := l.do(ctx, req)
		if err == nil {
			answer = resp.(R)
			err = kerr.ErrorForCode(code(answer))
			if !kerr.IsRetriable(err) {
				return answer, err
			}
		}
		if !clock.Sleep(ctx, retryPause) {
			return answer, err
		}
		l.disconnect()
		l.at = (l.at + 1) % len(l.addrs)
	}
}

func (l *link) do(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	if l.conn == nil {
		conn, err := peer.Dial(ctx, peer.Options{Addr: l.addrs[l.at], ClientID: "bench"})
		if err != nil {
			return nil, err
		}
		l.conn = conn
	}
	return l.conn.Do(ctx, req)
}

func (l *link) disconnect() {
	if l.conn != nil {
		l.conn.Close()
		l.conn = nil
	}
}

func (l *link) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.disconnect()
}

// longest tracks the maximum of a series of durations. Its take method returns the maximum and
// resets it.
type longest struct {
	mu   sync.Mutex
	time time.Duration
}

func (l *longest) note(d time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.time = max(l.time, d)
}

func (l *longest) take() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	d := l.time
	l.time = 0
	return d
}
