package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/internal/base/logging"
	"gregor/internal/base/vfs"
	"gregor/internal/config"
	"gregor/internal/network/listeners"
	"gregor/internal/node/membership"
	"gregor/internal/storage/log/logdirs"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// run starts a node with its data in dir and stops it when the test ends.
func run(t *testing.T, dir string, props ...string) *Node {
	t.Helper()
	n, err := start(t, dir, props...)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func start(t *testing.T, dir string, props ...string) (*Node, error) {
	t.Helper()
	return startOver(t, nil, dir, props...)
}

func values(t *testing.T, props map[string]string) *config.Values {
	t.Helper()
	v, _, err := config.ParseBroker(props)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

func stop(t *testing.T, n *Node) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), kit.Patience)
	defer cancel()
	if err := n.Close(ctx); err != nil {
		t.Error(err)
	}
}

// TestRecordsAndOffsetsSurviveARestart: records can be consumed after a restart, and a group
// continues at its committed offset.
func TestRecordsAndOffsetsSurviveARestart(t *testing.T) {
	dir, ctx := t.TempDir(), kit.Context(t)
	n := run(t, dir)
	c := kit.Client(t, n.Addr(""))
	if _, err := kadm.NewClient(c).CreateTopic(ctx, 3,
		1, map[string]*string{"retention.ms": kadm.StringPtr("100000000")}, "t"); err != nil {
		t.Fatal(err)
	}
	for i := range 100 {
		c.Produce(ctx, &kgo.Record{Topic: "t", Key: fmt.Append(nil, i), Value: fmt.Appendf(nil, "value %d", i)},
			func(_ *kgo.Record, err error) {
				if err != nil {
					t.Error(err)
				}
			})
	}
	if err := c.Flush(ctx); err != nil {
		t.Fatal(err)
	}
	c.Close()
	if got := readGroup(t, n, 100); len(got) != 100 {
		t.Fatalf("%d values", len(got))
	}
	id, cluster := n.NodeID(), n.ClusterID()
	stop(t, n)

	n = run(t, dir)
	if n.NodeID() != id || n.ClusterID() != cluster {
		t.Errorf("node %d of cluster %s, before the restart node %d of cluster %s", n.NodeID(), n.ClusterID(), id, cluster)
	}
	c = kit.Client(t, n.Addr(""))
	if err := c.ProduceSync(ctx, &kgo.Record{Topic: "t", Value: []byte("after")}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	if got := readGroup(t, n, 1); len(got) != 1 || got[0] != "after" {
		t.Errorf("the group continues with %q", got)
	}
}

// readGroup reads count records as a group and commits their offsets.
func readGroup(t *testing.T, n *Node, count int) []string {
	t.Helper()
	ctx := kit.Context(t)
	c := kit.Client(t, n.Addr(""), kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"),
		kgo.DisableAutoCommit(), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	defer c.Close()
	var values []string
	for len(values) < count {
		f := c.PollFetches(ctx)
		if err := f.Err(); err != nil {
			t.Fatal(err)
		}
		f.EachRecord(func(r *kgo.Record) { values = append(values, string(r.Value)) })
	}
	if err := c.CommitUncommittedOffsets(ctx); err != nil {
		t.Fatal(err)
	}
	slices.Sort(values)
	return values
}

func TestSecondStartIsRefused(t *testing.T) {
	dir := t.TempDir()
	n := run(t, dir)
	_, port, _ := net.SplitHostPort(n.Addr(""))
	me := fmt.Sprintf("process %d", os.Getpid())

	_, err := start(t, t.TempDir(), "listeners=PLAINTEXT://127.0.0.1:"+port)
	if !errors.Is(err, listeners.ErrPortInUse) || runtime.GOOS == "linux" && !strings.Contains(err.Error(), me) {
		t.Errorf("start with the same port: %v", err)
	}
	_, err = start(t, dir)
	if !errors.Is(err, logdirs.ErrLocked) || !strings.Contains(err.Error(), dir) || !strings.Contains(err.Error(), "this process") {
		t.Errorf("start with the same directory: %v", err)
	}
	// The first node still works.
	if _, err := kadm.NewClient(kit.Client(t, n.Addr(""))).ListBrokers(kit.Context(t)); err != nil {
		t.Error(err)
	}
}

// The error about an unusable directory names the setting to change.
func TestUnusableDirectoryNamesTheSetting(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	for _, dir := range []string{file, filepath.Join(file, "below")} {
		if _, err := start(t, dir); err == nil || !strings.Contains(err.Error(), file) ||
			!strings.Contains(err.Error(), "use another directory in log.dirs") {
			t.Errorf("%s: %v", dir, err)
		}
	}
	held, other := t.TempDir(), t.TempDir()
	run(t, t.TempDir(), "metadata.log.dir="+held)
	if _, err := start(t, other, "metadata.log.dir="+held); err == nil ||
		!strings.Contains(err.Error(), "use another directory in metadata.log.dir") {
		t.Errorf("metadata directory is in use: %v", err)
	}
}

func TestOtherNodesDirectoryIsRefused(t *testing.T) {
	dir := t.TempDir()
	stop(t, run(t, dir, "node.id=4"))
	before := tree(t, dir)
	if _, err := start(t, dir, "node.id=5"); !errors.Is(err, membership.ErrIdentity) ||
		!strings.Contains(err.Error(), "node 4") || !strings.Contains(err.Error(), "node 5") {
		t.Errorf("directory of another node: %v", err)
	}
	if _, err := start(t, dir, "cluster.id=elsewhere"); !errors.Is(err, membership.ErrIdentity) ||
		!strings.Contains(err.Error(), "elsewhere") {
		t.Errorf("directory of another cluster: %v", err)
	}
	if after := tree(t, dir); !slices.Equal(before, after) {
		t.Errorf("the refused starts changed the files from %v to %v", before, after)
	}
	if n := run(t, dir); n.NodeID() != 4 {
		t.Errorf("without node.id, it started as node %d", n.NodeID())
	}
}

func tree(t *testing.T, dir string) (files []string) {
	t.Helper()
	err := filepath.Walk(dir, func(path string, info os.FileInfo, err error) error {
		if err == nil {
			files = append(files, fmt.Sprint(path, info.Size(), info.ModTime()))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func TestTwoNodesRunInOneProcess(t *testing.T) {
	ctx := kit.Context(t)
	a, b := run(t, t.TempDir(), "node.id=1"), run(t, t.TempDir(), "node.id=2")
	for _, n := range []*Node{a, b} {
		name := fmt.Sprintf("only-on-%d", n.NodeID())
		if _, err := kadm.NewClient(kit.Client(t, n.Addr(""))).CreateTopic(ctx, 1, 1, nil, name); err != nil {
			t.Fatal(err)
		}
	}
	if a.ClusterID() == b.ClusterID() {
		t.Error("two independent nodes have the same cluster id")
	}
	topics, err := kadm.NewClient(kit.Client(t, a.Addr(""))).ListTopics(ctx)
	if err != nil || !slices.Equal(topics.Names(), []string{"only-on-1"}) {
		t.Errorf("topics %v, %v", topics.Names(), err)
	}
}

func TestBrokerUsesSeveralDirectories(t *testing.T) {
	ctx := kit.Context(t)
	root := t.TempDir()
	a, b, m := filepath.Join(root, "a"), filepath.Join(root, "b"), filepath.Join(root, "meta")
	n := run(t, root, "log.dirs="+a+","+b, "metadata.log.dir="+m)
	if _, err := kadm.NewClient(kit.Client(t, n.Addr(""))).CreateTopic(ctx, 4, 1, nil, "t"); err != nil {
		t.Fatal(err)
	}
	for _, dir := range []string{a, b} {
		if found, _ := filepath.Glob(filepath.Join(dir, "t-*")); len(found) != 2 {
			t.Errorf("%s has %v", dir, found)
		}
	}
	if _, err := os.Stat(filepath.Join(m, "__cluster_metadata-0")); err != nil {
		t.Error(err)
	}
	stop(t, n)
	run(t, root, "log.dirs="+a+","+b, "metadata.log.dir="+m)
}

// After a kill, a broker must not lead until it has registered again. So the restart begins only
// one new leader epoch.
func TestStartAfterAKillBeginsOneEpoch(t *testing.T) {
	dir, killed := t.TempDir(), t.TempDir()
	n := run(t, dir)
	c := kit.Client(t, n.Addr(""))
	adm := kadm.NewClient(c)
	if _, err := adm.CreateTopic(kit.Context(t), 1, 1, nil, "t"); err != nil {
		t.Fatal(err)
	}
	if err := adm.CommitAllOffsets(kit.Context(t), "g", kadm.OffsetsFromRecords(kgo.Record{Topic: "t"})); err != nil {
		t.Fatal(err)
	}
	copyLogs(t, dir, killed) // the files that a killed broker leaves

	var logged kit.Buffer
	// The node connects to its own advertised address, so that address must be on this machine.
	advertised := fmt.Sprintf("PLAINTEXT://localhost:%d", kit.FreePort(t))
	v, _, err := config.ParseBroker(map[string]string{
		"listeners": "PLAINTEXT://127.0.0.1:0", "advertised.listeners": advertised, "log.dirs": killed,
	})
	if err != nil {
		t.Fatal(err)
	}
	again, err := Start(t.Context(), Options{Config: v, Logs: logging.New(&logged, slog.LevelDebug)})
	if err != nil {
		t.Fatal(err)
	}
	listens := again.listeners.Listening()[0].Port
	// Wait for the coordinator to load its partitions, because stopping the node would cancel that.
	for partition := range 3 {
		kit.AwaitMatch(t, logged.String, fmt.Sprintf(`coordinator loaded.*partition=%d`, partition))
	}
	stop(t, again)
	loaded := map[string]int{}
	for line := range strings.Lines(logged.String()) {
		if strings.Contains(line, "coordinator loaded") {
			loaded[regexp.MustCompile(`partition=\d+`).FindString(line)]++
		}
		if strings.Contains(line, "[node] started") &&
			!strings.Contains(line, fmt.Sprintf("listening=[PLAINTEXT://127.0.0.1:%d] advertised=[%s]", listens, advertised)) {
			t.Errorf("the log line lacks the listeners or the advertised addresses: %s", line)
		}
	}
	if want := map[string]int{"partition=0": 1, "partition=1": 1, "partition=2": 1}; !maps.Equal(loaded, want) {
		t.Errorf("coordinators were loaded %v times, want %v", loaded, want)
	}
}

// copyLogs copies a data directory without the indexes, which are rebuilt at the start. It leaves
// out temporary files, which a running broker may rename at any moment.
func copyLogs(t *testing.T, from, to string) {
	t.Helper()
	err := filepath.Walk(from, func(path string, info os.FileInfo, err error) error {
		if strings.HasSuffix(path, vfs.TmpSuffix) {
			return nil
		}
		if err != nil || strings.HasSuffix(path, "index") {
			return err
		}
		copied := filepath.Join(to, strings.TrimPrefix(path, from))
		if info.IsDir() {
			return os.MkdirAll(copied, 0o755)
		}
		b, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		return os.WriteFile(copied, b, 0o644)
	})
	if err != nil {
		t.Fatal(err)
	}
}

// A node with an empty directory should answer within 100 ms of its start. The test allows a
// second.
func TestStartIsQuick(t *testing.T) {
	var best time.Duration
	for range 3 {
		began := time.Now()
		n := run(t, t.TempDir())
		if _, err := kadm.NewClient(kit.Client(t, n.Addr(""))).ListBrokers(kit.Context(t)); err != nil {
			t.Fatal(err)
		}
		took := time.Since(began)
		if best == 0 || took < best {
			best = took
		}
		stop(t, n)
	}
	kit.AtMost(t, "the way from the start to the first answer", best, time.Second)
}

func TestNoGoroutineIsLeft(t *testing.T) {
	before := runtime.NumGoroutine()
	n := run(t, t.TempDir())
	c := kit.Client(t, n.Addr(""), kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"), kgo.AllowAutoTopicCreation(),
		kgo.RequestRetries(20)) // limits how long Close tries to reach the stopped node
	if err := c.ProduceSync(kit.Context(t), &kgo.Record{Topic: "t", Value: []byte("x")}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	if f := c.PollFetches(kit.Context(t)); f.Err() != nil {
		t.Fatal(f.Err())
	}
	stop(t, n) // while a client is connected and polls
	c.Close()
	awaitGoroutines(t, before)
}

// awaitGoroutines waits until the process has at most want goroutines.
func awaitGoroutines(t *testing.T, want int) {
	t.Helper()
	kit.Eventually(t, func() error {
		if got := runtime.NumGoroutine(); got > want {
			stacks := make([]byte, 1<<20)
			return fmt.Errorf("%d goroutines, want %d\n%s", got, want, stacks[:runtime.Stack(stacks, true)])
		}
		return nil
	})
}

func TestCloseIsQuickWithAClientThatPolls(t *testing.T) {
	n := run(t, t.TempDir())
	c := kit.Client(t, n.Addr(""), kgo.ConsumeTopics("t"), kgo.AllowAutoTopicCreation(), kgo.FetchMaxWait(time.Hour))
	if err := c.ProduceSync(kit.Context(t), &kgo.Record{Topic: "t", Value: []byte("x")}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	if f := c.PollFetches(kit.Context(t)); f.Err() != nil {
		t.Fatal(f.Err())
	}
	began := time.Now()
	stop(t, n)
	kit.AtMost(t, "Close", time.Since(began), 3*time.Second)
}

// If Options.Logs is nil, a node must discard its log messages.
func TestLogsNothingWithoutLogs(t *testing.T) {
	v := values(t, map[string]string{"listeners": "PLAINTEXT://127.0.0.1:0", "log.dirs": t.TempDir()})
	n, err := Start(t.Context(), Options{Config: v})
	if err != nil {
		t.Fatal(err)
	}
	stop(t, n)
	if level := n.logs.Levels()["root"]; level != "FATAL" {
		t.Errorf("the node logs at level %s, want it to discard its log", level)
	}
}
