package upgrade

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"gregor/test/kit"
	"gregor/test/kit/zookeeper"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// site is a cluster that is being upgraded. Its methods perform the operator's steps.
type site struct {
	t     *testing.T
	old   release       // the release that the cluster ran before the upgrade
	nodes []*kit.Server // each with two log directories
	zoo   *zookeeper.Server
}

// settings returns broker settings with short intervals. They make the old release compact logs,
// and write checkpoints and snapshots, during the test.
func settings(extra []string) []string {
	return append([]string{"log.cleaner.backoff.ms=50", "metadata.log.max.record.bytes.between.snapshots=2048",
		"log.flush.start.offset.checkpoint.interval.ms=1000",
		"offsets.topic.num.partitions=3", "transaction.state.log.num.partitions=3", "auto.create.topics.enable=false"}, extra...)
}

func startNode(t *testing.T, old release, extra ...string) *site {
	dir := filepath.Join(t.TempDir(), "node")
	dirs := "log.dirs=" + filepath.Join(dir, "0") + "," + filepath.Join(dir, "1")
	return &site{
		t: t, old: old, nodes: []*kit.Server{
			kit.Start(t, kit.Options{Ours: true, Binary: old.binary, Dir: dir, Extra: append(settings(extra), dirs)}),
		},
	}
}

func startCluster(t *testing.T, old release, onZooKeeper bool, extra ...string) *site {
	s := &site{t: t, old: old}
	o := kit.ClusterOptions{Binary: old.binary, Dirs: 2, Extra: append(settings(extra), "min.insync.replicas=2")}
	if onZooKeeper {
		s.zoo = zookeeper.Start(t, zookeeper.Options{Binary: old.binary})
		o.ZooKeeper = s.zoo.Addr
	}
	s.nodes = kit.StartCluster(t, o).Nodes
	s.awaitReplicas()
	return s
}

func (s *site) addrs() []string { return (&kit.Cluster{Nodes: s.nodes}).Addrs() }

func (s *site) connect(options ...kgo.Opt) *kgo.Client {
	return kit.Client(s.t, "", append(options, kgo.SeedBrokers(s.addrs()...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.AlwaysRetryEOF(), kgo.RequestRetries(1000))...)
}

// command splits a tool's arguments, and prepends --bootstrap-server with the brokers' addresses.
func (s *site) command(args string) []string {
	return append([]string{"--bootstrap-server", strings.Join(s.addrs(), ",")}, strings.Fields(args)...)
}

func (s *site) tool(name, args string) string {
	s.t.Helper()
	return kit.MustTool(s.t, name, s.command(args)...)
}

// awaitReplicas waits until each node says that all replicas are in sync.
func (s *site) awaitReplicas() {
	s.t.Helper()
	for _, n := range s.nodes {
		kit.Eventually(s.t, func() error {
			c := kit.Client(s.t, n.Addr)
			defer c.Close()
			return kit.Whole(kit.Context(s.t), kadm.NewClient(c), len(s.nodes))
		})
	}
}

// replace restarts one node with another binary, and waits until all replicas are in sync.
func (s *site) replace(n *kit.Server, binary string) {
	s.t.Helper()
	kit.Must(s.t, n.Stop())
	kit.Must(s.t, n.RestartAs(s.t, binary))
	s.awaitReplicas()
}

func (s *site) onAll(do func(*kit.Server) error) {
	s.t.Helper()
	var wg sync.WaitGroup
	errs := make([]error, len(s.nodes))
	for i, n := range s.nodes {
		wg.Go(func() { errs[i] = do(n) })
	}
	wg.Wait()
	kit.Must(s.t, errors.Join(errs...))
}

func (s *site) stop() {
	s.t.Helper()
	s.onAll((*kit.Server).Stop)
	if s.zoo != nil {
		s.zoo.Stop(s.t)
	}
}

// kill ends all processes as a crash does.
func (s *site) kill() {
	for _, n := range s.nodes {
		n.Kill()
	}
	if s.zoo != nil {
		s.zoo.Kill()
	}
}

// endings are the ways in which the old version can end before an upgrade.
var endings = map[string]func(*site){"stopped": (*site).stop, "killed": (*site).kill}

// oldTool runs a command of the release that the cluster ran before the upgrade.
func (s *site) oldTool(command, args string) {
	s.t.Helper()
	kit.Must(s.t, run("", s.old.binary, append(strings.Fields(command), s.command(args)...)...))
}

func (s *site) start(binary string) {
	s.t.Helper()
	if s.zoo != nil {
		s.zoo.RestartAs(s.t, binary)
	}
	s.onAll(func(n *kit.Server) error { return n.RestartAs(s.t, binary) })
	s.awaitReplicas()
}

// backUp copies the data directories of the stopped cluster, and runs `gregor check` on the copies.
// The returned function restores the backup.
func (s *site) backUp() (restore func()) {
	copies := map[string]string{}
	save := func(dir string) string {
		copies[dir] = s.t.TempDir()
		kit.Must(s.t, os.CopyFS(copies[dir], os.DirFS(dir)))
		return copies[dir]
	}
	for _, n := range s.nodes {
		saved := save(n.Dir)
		kit.MustTool(s.t, "check", filepath.Join(saved, "0"), filepath.Join(saved, "1"))
	}
	if s.zoo != nil {
		save(s.zoo.Data)
	}
	return func() {
		for dir, saved := range copies {
			kit.Must(s.t, os.RemoveAll(dir))
			kit.Must(s.t, os.CopyFS(dir, os.DirFS(saved)))
		}
	}
}

// allFeatures is the kafka-features command that docs/operate/upgrade.md gives for upgrading the
// feature levels.
const allFeatures = "upgrade --feature metadata.version=33 --feature group.version=1 --feature share.version=2 --feature streams.version=1"

// raiseFeatures runs kafka-features with args. It then waits until all features are at their
// highest level, except for kraft.version and eligible.leader.replicas.version.
func (s *site) raiseFeatures(args string) {
	s.t.Helper()
	s.tool("features", args)
	levels := regexp.MustCompile(`Feature: (\S+).*SupportedMaxVersion: (\S+)\s+FinalizedVersionLevel: (\S+)`)
	kit.Eventually(s.t, func() error {
		out := s.tool("features", "describe")
		features := levels.FindAllStringSubmatch(out, -1)
		for _, f := range features {
			if optional := f[1] == "kraft.version" || f[1] == "eligible.leader.replicas.version"; !optional && f[2] != f[3] {
				return fmt.Errorf("%s is not raised:\n%s", f[1], out)
			}
		}
		if len(features) < 5 {
			return fmt.Errorf("features are missing:\n%s", out)
		}
		return nil
	})
}
