package e2e

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"gregor/test/kit"
	"gregor/test/kit/zookeeper"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// shortSession is the ZooKeeper session timeout for tests that wait for a session to expire. Other
// tests use one hour.
const shortSession = 3 * time.Second

var withShortSession = fmt.Sprintf("zookeeper.session.timeout.ms=%d", shortSession.Milliseconds())

// startOnZooKeeper starts ZooKeeper and three brokers that use it. The session timeout is one hour,
// so a test that waits for a session to expire must pass a shorter one.
func startOnZooKeeper(t *testing.T, extra ...string) (*zookeeper.Any, *kit.Cluster) {
	t.Helper()
	if kit.Apache() {
		t.Skip("a cluster of ours")
	}
	z := zookeeper.StartAny(t, "maxSessionTimeout=3600000")
	settings := append([]string{"zookeeper.session.timeout.ms=3600000"}, extra...)
	c := kit.StartCluster(t, kit.ClusterOptions{ZooKeeper: z.Connect, Extra: settings})
	return z, c
}

// controllerOf returns the id of the active controller, according to a Metadata response.
func controllerOf(t *testing.T, c *kit.Cluster) int32 {
	t.Helper()
	cl := clusterClient(t, c)
	defer cl.Close()
	return controllerBut(t, cl, -1)
}

// controllerBut waits until a broker other than the given one is the active controller, and returns
// its id.
func controllerBut(t *testing.T, cl *kgo.Client, not int32) int32 {
	t.Helper()
	var id int32
	seeds, next := cl.SeedBrokers(), 0
	// Send Metadata requests directly, because kadm's BrokerMetadata caches its result.
	kit.Eventually(t, func() error {
		next++
		m, err := kmsg.NewPtrMetadataRequest().RequestWith(t.Context(), seeds[next%len(seeds)])
		if err != nil {
			return err
		}
		id = m.ControllerID
		if id < 0 || id == not {
			return fmt.Errorf("the controller is %d", id)
		}
		return nil
	})
	return id
}

// change creates a topic, which proves that there is a working controller. It sends the request to
// the given brokers, or to any broker if none is given.
func change(t *testing.T, c *kit.Cluster, topic string, through ...int32) {
	t.Helper()
	addrs := c.Addrs()
	if len(through) > 0 {
		addrs = nil
		for _, id := range through {
			addrs = append(addrs, c.Node(id).Addr)
		}
	}
	// Send the request directly to these brokers. The client's own routing would pick the last
	// known controller, which may be paused.
	cl := kit.Client(t, addrs[0], kgo.SeedBrokers(addrs...), kgo.RequestTimeoutOverhead(time.Second))
	defer cl.Close()
	req := kmsg.NewPtrCreateTopicsRequest()
	req.TimeoutMillis = 3000
	tt := kmsg.NewCreateTopicsRequestTopic()
	tt.Topic, tt.NumPartitions, tt.ReplicationFactor = topic, 3, 2
	req.Topics = append(req.Topics, tt)
	next := 0
	kit.Eventually(t, func() error {
		next++
		resp, err := cl.SeedBrokers()[next%len(addrs)].Request(t.Context(), req)
		if err == nil {
			err = kerr.ErrorForCode(resp.(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode)
		}
		if errors.Is(err, kerr.TopicAlreadyExists) {
			return nil // the answer to the first try got lost
		}
		return err
	})
}

// sameEverywhere waits until every broker knows the same topics, with the same leaders.
func sameEverywhere(t *testing.T, c *kit.Cluster) {
	t.Helper()
	kit.Eventually(t, func() error {
		first := ""
		for i, s := range c.Nodes {
			text, err := describeAt(t.Context(), s.Addr)
			if err != nil {
				return err
			}
			if i == 0 {
				first = text
			} else if text != first {
				return fmt.Errorf("broker %d knows\n%s\nand broker 1\n%s", i+1, text, first)
			}
		}
		return nil
	})
}

// describeAt connects to the broker at addr, and returns each partition's leader and ISR as text.
func describeAt(ctx context.Context, addr string) (string, error) {
	cl, err := kgo.NewClient(kgo.SeedBrokers(addr))
	if err != nil {
		return "", err
	}
	defer cl.Close()
	m, err := kadm.NewClient(cl).Metadata(ctx)
	var b strings.Builder
	for _, t := range m.Topics.Sorted() {
		for _, p := range t.Partitions.Sorted() {
			fmt.Fprintf(&b, "%s-%d leader %d/%d ISR %v\n", t.Topic, p.Partition, p.Leader, p.LeaderEpoch, p.ISR)
		}
	}
	return b.String(), err
}

// TestZooKeeperControllerKilled kills the active controller. Another broker must take over long
// before the dead controller's ZooKeeper session or broker session expires.
func TestZooKeeperControllerKilled(t *testing.T) {
	parallelInGate(t)
	_, c := startOnZooKeeper(t, endlessBrokerSession)
	l := startLoad(t, c, "t", 3)
	for round := range 3 {
		id := controllerOf(t, c)
		l.longestGap()
		began := time.Now()
		c.Node(id).Kill()
		change(t, c, fmt.Sprintf("after-%d", round), others(id)...)
		took := time.Since(began)
		l.more(20)
		kit.AtMost(t, fmt.Sprintf("the first change after controller %d was killed", id), took, failoverBound)
		kit.AtMost(t, "the longest wait for an acknowledgement", l.longestGap(), failoverBound)
		c.Node(id).Restart(t)
		l.awaitWhole()
	}
	sameEverywhere(t, c)
	l.check()
}

func others(id int32) []int32 { return []int32{id%3 + 1, (id+1)%3 + 1} }

// TestZooKeeperAway stops ZooKeeper for several session timeouts. The brokers must keep serving the
// partitions that they lead. When ZooKeeper is back, creating topics must work again without a
// broker restart.
func TestZooKeeperAway(t *testing.T) {
	parallelInGate(t)
	z, c := startOnZooKeeper(t, withShortSession)
	l := startLoad(t, c, "t", 3)
	for _, away := range []time.Duration{0, 3 * shortSession} {
		l.longestGap()
		z.Kill()
		for began := time.Now(); time.Since(began) < away; {
			l.more(20)
		}
		l.more(20)
		kit.AtMost(t, "the longest wait for an acknowledgement while ZooKeeper was away", l.longestGap(), 2*time.Second)
		z.Restart(t)
		change(t, c, fmt.Sprintf("after-%v", away))
		l.more(20)
	}
	l.awaitWhole()
	sameEverywhere(t, c)
	l.check()
}

// TestZooKeeperSessionExpires pauses a broker process until its ZooKeeper session has expired, and
// then resumes it. It does this first to an ordinary broker, then to the active controller. The
// resumed controller must notice that it was replaced and follow the new one. The writes that it
// still had in flight must fail.
func TestZooKeeperSessionExpires(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("processes cannot be paused")
	}
	parallelInGate(t)
	_, c := startOnZooKeeper(t, withShortSession, "broker.session.timeout.ms=4000", "broker.heartbeat.interval.ms=500")
	l := startLoad(t, c, "t", 3)
	cl := clusterClient(t, c)
	controller := controllerBut(t, cl, -1)
	for i, id := range []int32{controller%3 + 1, controller} {
		pause(t, c.Node(id))
		expired := time.After(2*shortSession + time.Second)
		// Create a topic through the other brokers. If the paused broker is the controller, this
		// succeeds only after its session has expired. Otherwise it succeeds at once.
		change(t, c, fmt.Sprintf("meanwhile-%d", i), others(id)...)
		next := controller
		if id == controller {
			// A broker reports itself as the controller until it learns who won the election.
			kit.Until(t, "both running brokers name the same controller", func() bool {
				next = controllerSeenBy(t, c, others(id)[0], id)
				return next == controllerSeenBy(t, c, others(id)[1], id)
			})
		}
		l.more(20)
		<-expired // wait until the paused broker's session has expired
		wake(t, c.Node(id))
		change(t, c, fmt.Sprintf("through-%d", i), id)
		l.awaitWhole()
		sameEverywhere(t, c)
		for n := int32(1); n <= 3; n++ {
			if now := controllerSeenBy(t, c, n, -1); now != next {
				t.Errorf("broker %d woke up; broker %d says that the controller is %d, not %d", id, n, now, next)
			}
		}
		l.more(20)
	}
	l.check()
}

// controllerSeenBy is like controllerBut, but asks only one broker.
func controllerSeenBy(t *testing.T, c *kit.Cluster, by, not int32) int32 {
	t.Helper()
	cl := kit.Client(t, c.Node(by).Addr)
	defer cl.Close()
	return controllerBut(t, cl, not)
}

// TestZooKeeperAllRestart stops all brokers, cleanly or with kill -9, with or without ZooKeeper,
// and restarts them. The cluster must come back without waiting for old sessions to expire, and
// must lose no record.
func TestZooKeeperAllRestart(t *testing.T) {
	parallelInGate(t)
	z, c := startOnZooKeeper(t, endlessBrokerSession)
	l := startLoad(t, c, "t", 3)
	for _, how := range []string{"SIGTERM", "kill -9", "kill -9 of the brokers alone"} {
		l.more(20)
		began := time.Now()
		var wg sync.WaitGroup
		for _, s := range c.Nodes {
			wg.Go(func() {
				if how != "SIGTERM" {
					s.Kill()
				} else if err := s.Stop(); err != nil {
					t.Error(err)
				}
			})
		}
		wg.Wait()
		ended := time.Since(began)
		if how != "kill -9 of the brokers alone" {
			z.Kill()
			z.Restart(t)
		}
		began = time.Now()
		for _, s := range c.Nodes {
			wg.Go(func() { s.Restart(t) })
		}
		wg.Wait()
		l.more(20)
		l.awaitWhole()
		t.Logf("%s: ended within %v", how, ended.Round(time.Millisecond))
		kit.AtMost(t, how+": the start until everything is in sync", time.Since(began), failoverBound)
	}
	sameEverywhere(t, c)
	l.check()
}

// TestZooKeeperWipedBroker restarts each broker in turn with an empty log directory. The broker
// must replicate all its data again.
func TestZooKeeperWipedBroker(t *testing.T) {
	parallelInGate(t)
	_, c := startOnZooKeeper(t, endlessBrokerSession)
	l := startLoad(t, c, "t", 3)
	for id := int32(1); id <= 3; id++ {
		s := c.Node(id)
		s.Kill()
		if err := os.RemoveAll(s.Dir); err != nil {
			t.Fatal(err)
		}
		l.more(20)
		began := time.Now()
		s.Restart(t)
		l.awaitWhole()
		kit.AtMost(t, fmt.Sprintf("the start of broker %d until it has everything again", id), time.Since(began), failoverBound)
	}
	l.check()
}

// TestZooKeeperSameID starts a second broker with an id that is in use. It must refuse to start,
// and print the first broker's address. A broker must also refuse to start if its log directory
// belongs to a cluster that this ZooKeeper does not know.
func TestZooKeeperSameID(t *testing.T) {
	parallelInGate(t)
	z, c := startOnZooKeeper(t)
	l := startLoad(t, c, "t", 3)
	first := c.Node(2)
	file := filepath.Join(t.TempDir(), "server.properties")
	write := func(lines ...string) {
		t.Helper()
		if err := os.WriteFile(file, []byte(strings.Join(lines, "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	write("broker.id=2", fmt.Sprintf("listeners=PLAINTEXT://localhost:%d", kit.FreePort(t)),
		"log.dirs="+t.TempDir(), "zookeeper.connect="+z.Connect)
	refused := kit.Tool(kit.Context(t), t, "", "server-start", file)
	host, port, _ := net.SplitHostPort(first.Addr)
	for _, want := range []string{"2", host + ":" + port, "its own id"} {
		if text := refused.Stdout + refused.Stderr; refused.Code == 0 || !strings.Contains(text, want) {
			t.Errorf("exit code %d, want %q in\n%s", refused.Code, want, text)
		}
	}
	l.more(20)
	s := c.Node(3)
	if err := s.Stop(); err != nil {
		t.Error(err)
	}
	write("broker.id=3", fmt.Sprintf("listeners=PLAINTEXT://localhost:%d", s.Port),
		"log.dirs="+s.Dir, "zookeeper.connect="+z.Connect+"/elsewhere")
	refused = kit.Tool(kit.Context(t), t, "", "server-start", file)
	if text := refused.Stdout + refused.Stderr; refused.Code == 0 ||
		!strings.Contains(text, "has no cluster") || !strings.Contains(text, "correct zookeeper.connect") {
		t.Errorf("another ZooKeeper: exit code %d\n%s", refused.Code, text)
	}
	s.Restart(t)
	l.check()
}
