package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"gregor/internal/base/logging"
	"gregor/internal/base/vfs"
	"gregor/internal/config"
	"gregor/internal/node/membership"
	"gregor/internal/storage/log/logfile"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// refused tries to start a node, and checks that it fails with an error that contains each string
// in want.
func (c *cluster) refused(id int, extra []string, want ...string) {
	c.t.Helper()
	n, err := c.start(id, extra...)
	if err == nil {
		// The node may serve clients for a moment before it detects the problem.
		select {
		case <-n.Failed():
			err = n.Err()
		case <-time.After(kit.Patience):
			c.t.Errorf("node %d with %q was not refused", id, extra)
		}
		stop(c.t, n)
	}
	for _, w := range want {
		if err != nil && !strings.Contains(err.Error(), w) {
			c.t.Errorf("node %d with %q: %v, want %q", id, extra, err, w)
		}
	}
}

// TestSecondProcessWithANodeIDIsRefused: a second process with the id of a running node is refused,
// and the first one continues.
func TestSecondProcessWithANodeIDIsRefused(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	c.run()
	elsewhere := func(name string) []string {
		return []string{
			"log.dirs=" + filepath.Join(c.dir, name),
			fmt.Sprintf("listeners=PLAINTEXT://127.0.0.1:%d,CONTROLLER://127.0.0.1:%d", kit.FreePort(t), kit.FreePort(t)),
		}
	}
	c.refused(2, elsewhere("a"), "node.id=2 belongs to another process", fmt.Sprintf("127.0.0.1:%d", c.ports[1]))
	// On a broker-only node, the duplicate node id is detected when the broker registers.
	var servers []string
	for _, p := range c.ports {
		servers = append(servers, fmt.Sprintf("127.0.0.1:%d", p))
	}
	broker := append(elsewhere("b"), "process.roles=broker", "controller.quorum.voters=",
		"controller.quorum.bootstrap.servers="+strings.Join(servers, ","))
	broker[1] = fmt.Sprintf("listeners=PLAINTEXT://127.0.0.1:%d", kit.FreePort(t))
	for id := 1; id <= 3; id++ { // one of them is the active controller
		broker[0] = "log.dirs=" + t.TempDir()
		c.refused(id, broker, fmt.Sprintf("node.id=%d belongs to another process", id), fmt.Sprintf("127.0.0.1:%d", c.clients[id-1]))
	}
	if _, err := kadm.NewClient(c.client()).CreateTopic(kit.Context(t), 3, 3, nil, "t"); err != nil {
		t.Error(err)
	}
}

// TestVoterOfAnotherClusterIsRefused: a node whose directories belong to another cluster is
// refused. The message has both cluster ids.
func TestVoterOfAnotherClusterIsRefused(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	c.run()
	id := c.nodes[0].ClusterID()
	c.stop(3)
	dir := filepath.Join(c.dir, "formatted")
	if err := logfile.Format(vfs.OS{}, dir, "another-cluster", 3); err != nil {
		t.Fatal(err)
	}
	c.refused(3, []string{"log.dirs=" + dir}, "another-cluster", id)
	c.run()
}

// TestWipedVoterRejoinsWithoutLoss: a voter restarts with an empty disk. It copies everything from
// the others, no data is lost, and it becomes a voter again.
func TestWipedVoterRejoinsWithoutLoss(t *testing.T) {
	t.Parallel()
	ctx := kit.Context(t)
	c := newCluster(t, 3)
	c.run()
	cl := c.client(kgo.RequiredAcks(kgo.AllISRAcks()))
	adm := kadm.NewClient(cl)
	if _, err := adm.CreateTopic(ctx, 3, 3, nil, "before"); err != nil {
		t.Fatal(err)
	}
	produced := 0
	produce := func() {
		for range 20 {
			if err := cl.ProduceSync(ctx, &kgo.Record{Topic: "before", Value: fmt.Append(nil, produced)}).FirstErr(); err != nil {
				t.Fatal(err)
			}
			produced++
		}
	}
	produce()
	id := c.nodes[0].ClusterID()
	// Wipe two of the three voters, one after the other, so that a majority has lost its disk in
	// the end.
	for _, node := range []int{1, 2} {
		c.stop(node)
		if err := os.RemoveAll(filepath.Join(c.dir, fmt.Sprint(node))); err != nil {
			t.Fatal(err)
		}
		c.run()
		if got := c.nodes[node-1].ClusterID(); got != id {
			t.Fatalf("node %d belongs to cluster %s", node, got)
		}
		produce()
		kit.Until(t, "all replicas are in sync", func() bool {
			topics, err := adm.ListTopics(ctx, "before")
			partitions := topics["before"].Partitions.Sorted()
			return err == nil && len(partitions) == 3 &&
				!slices.ContainsFunc(partitions, func(p kadm.PartitionDetail) bool { return len(p.ISR) < 3 })
		})
	}
	c.stop(3)
	if _, err := adm.CreateTopic(ctx, 1, 2, nil, "after"); err != nil {
		t.Errorf("cannot change the metadata with two voters on new disks: %v", err)
	}
	kit.Eventually(t, func() error { // the other broker may not have the new topic yet
		if topics, err := adm.ListTopics(ctx); err != nil || !topics.Has("before") || !topics.Has("after") {
			return fmt.Errorf("topics %v, %v", topics.Names(), err)
		}
		return nil
	})
	ends, err := adm.ListEndOffsets(ctx, "before")
	total := int64(0)
	ends.Each(func(o kadm.ListedOffset) { total += o.Offset })
	if err != nil || total != int64(produced) {
		t.Errorf("%d records in the log, %d were acknowledged; %v", total, produced, err)
	}
}

// TestBrokerChecksItsAdvertisedAddress: the broker connects to its advertised address. It warns if
// nobody answers, and stops if another broker answers.
func TestBrokerChecksItsAdvertisedAddress(t *testing.T) {
	t.Parallel()
	start := func(advertised string) (*Node, *kit.Buffer, error) {
		out := &kit.Buffer{}
		v := values(t, map[string]string{
			"listeners": "PLAINTEXT://127.0.0.1:0", "log.dirs": t.TempDir(), "advertised.listeners": advertised,
		})
		n, err := Start(kit.Context(t), Options{Config: v, Logs: logging.New(out, slog.LevelInfo)})
		if err == nil {
			t.Cleanup(func() { n.Close(context.Background()) })
		}
		return n, out, err
	}
	gone := fmt.Sprintf("PLAINTEXT://127.0.0.1:%d", kit.FreePort(t))
	n, out, err := start(gone)
	if err != nil {
		t.Fatal(err)
	}
	kit.AwaitText(t, out.String, "WARN", "advertised.listeners", gone)
	kit.AwaitMatch(t, out.String, "[Cc]onnection refused|actively refused")
	if err := n.Err(); err != nil {
		t.Errorf("the node stopped: %v", err)
	}

	other := run(t, t.TempDir(), "node.id=5")
	n, _, err = start("PLAINTEXT://" + other.Addr(""))
	if err == nil {
		select {
		case <-n.Failed():
			err = n.Err()
		case <-kit.Context(t).Done():
		}
	}
	if !errors.Is(err, membership.ErrIdentity) || !strings.Contains(err.Error(), "advertised.listeners") ||
		!strings.Contains(err.Error(), "node 5") {
		t.Errorf("a broker that advertises the address of another one was not stopped: %v", err)
	}
}

// TestNodeWithAWrongClockWorksAndWarns: a node whose clock is wrong by an hour works, and logs a
// warning.
func TestNodeWithAWrongClockWorksAndWarns(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	out := &kit.Buffer{}
	var wg sync.WaitGroup
	for id := 1; id <= 2; id++ {
		wg.Go(func() {
			n, err := c.start(id)
			if err != nil {
				t.Error(err)
				return
			}
			c.nodes[id-1] = n
			t.Cleanup(func() { stop(c.t, n) })
		})
	}
	m := map[string]string{}
	if err := config.Override(m, c.props(3)); err != nil {
		t.Fatal(err)
	}
	n, err := Start(kit.Context(t), Options{Config: values(t, m), Logs: logging.New(out, slog.LevelInfo), Now: func() time.Time {
		return time.Now().Add(-time.Hour)
	}})
	wg.Wait()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { stop(c.t, n) })
	// The measured difference may fall short of an hour by the latency of the response.
	kit.AwaitMatch(t, out.String, `clocks differ: .* is (1h0m0s|59m\d+s) ahead of .*NTP`)
	cl := c.client(kgo.RequiredAcks(kgo.AllISRAcks()))
	if _, err := kadm.NewClient(cl).CreateTopic(kit.Context(t), 3, 3, nil, "t"); err != nil {
		t.Fatal(err)
	}
	for range 20 {
		if err := cl.ProduceSync(kit.Context(t), &kgo.Record{Topic: "t", Value: []byte("v")}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
}
