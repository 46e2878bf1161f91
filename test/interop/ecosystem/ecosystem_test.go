package ecosystem

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gregor/test/kit"
	"gregor/test/kit/reference"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestMain(m *testing.M) { kit.Main(m) }

const (
	partitions = 3
	// patience ends a step that hangs. These programs start slowly on a busy machine.
	patience = 5 * time.Minute
	logger   = "org.slf4j:slf4j-simple:1.7.36"
)

// cluster is three nodes, of which one may fail.
type cluster struct {
	*kit.Cluster
	t *testing.T
}

func startCluster(t *testing.T, topics ...string) cluster {
	c := cluster{kit.StartCluster(t, kit.ClusterOptions{Extra: []string{
		"min.insync.replicas=2", "transaction.state.log.num.partitions=6", "auto.create.topics.enable=false",
	}}), t}
	c.awaitWhole()
	created, err := kadm.NewClient(c.client()).CreateTopics(kit.Context(t), partitions, 3, nil, topics...)
	kit.Must(t, err)
	kit.Must(t, created.Error())
	return c
}

func (c cluster) bootstrap() string { return strings.Join(c.Addrs(), ",") }

func (c cluster) client(options ...kgo.Opt) *kgo.Client {
	options = append(options, kgo.SeedBrokers(c.Addrs()...), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	return kit.Client(c.t, c.Nodes[0].Addr, options...)
}

func (c cluster) awaitWhole() {
	admin := kadm.NewClient(c.client())
	kit.Eventually(c.t, func() error { return kit.Whole(kit.Context(c.t), admin, len(c.Nodes)) })
}

// program is a main class from the folder java, with its libraries.
type program struct {
	libraries     *reference.Kafka
	classes, main string
}

func compile(t *testing.T, main string, artifacts ...string) program {
	libraries, err := reference.FetchLibraries(t.Context(), main, artifacts...)
	kit.Must(t, err)
	classes, err := libraries.Compile(t.Context(), filepath.Join("java", main+".java"))
	kit.Must(t, err)
	return program{libraries, classes, main}
}

func (p program) start(t *testing.T, args ...string) *kit.Process {
	return startJava(t, p.libraries.Java(t.Context(), p.classes, p.main, args...))
}

// startJava gives the process a directory of its own, because a killed JVM leaves its temporary
// files behind.
func startJava(t *testing.T, java *exec.Cmd) *kit.Process {
	java.Dir = t.TempDir()
	java.Args = append([]string{java.Args[0], "-Djava.io.tmpdir=" + java.Dir}, java.Args[1:]...)
	return kit.StartProcess(t, java)
}

// await waits until try succeeds. It fails at once if the process that should make it succeed ends.
func await(t *testing.T, p *kit.Process, try func() error) {
	t.Helper()
	kit.Must(t, kit.Poll(patience, func() error {
		select {
		case <-p.Done():
			t.Fatalf("%s has ended:\n%s", p.Cmd.Path, p.Out.String())
		default:
		}
		return try()
	}))
}
