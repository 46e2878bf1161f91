package trash

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/internal/metadata/trash"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestMain(m *testing.M) { kit.Main(m) }

const keepADay = "deleted.topic.retention.ms=86400000"

// cluster is a set of broker processes. Tests never stop the first broker for long.
type cluster struct {
	t          *testing.T
	controller *kit.Server
	brokers    []*kit.Server
}

// start starts a dedicated controller and the given number of brokers.
func start(t *testing.T, brokers int, ofController []string, ofBrokers ...string) *cluster {
	port := kit.FreePort(t)
	quorum := []string{"controller.listener.names=CONTROLLER", fmt.Sprint("controller.quorum.voters=9@localhost:", port)}
	own := []string{"node.id=9", "process.roles=controller", fmt.Sprint("listeners=CONTROLLER://localhost:", port)}
	controller := kit.Start(t, kit.Options{Ours: true, Port: port, Extra: slices.Concat(quorum, own, ofController)})
	c := startBrokers(t, brokers, slices.Concat(quorum, ofBrokers, []string{"process.roles=broker"})...)
	c.controller = controller
	return c
}

func startBrokers(t *testing.T, brokers int, settings ...string) *cluster {
	c := &cluster{t: t}
	for id := 1; id <= brokers; id++ {
		own := []string{
			fmt.Sprint("node.id=", id), "auto.create.topics.enable=false",
			"offsets.topic.num.partitions=1", "offsets.topic.replication.factor=1",
			"transaction.state.log.num.partitions=1", "transaction.state.log.replication.factor=1", "transaction.state.log.min.isr=1",
		}
		c.brokers = append(c.brokers, kit.Start(t, kit.Options{Ours: true, Extra: append(own, settings...)}))
	}
	c.awaitWhole()
	return c
}

func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) client(options ...kgo.Opt) *kgo.Client {
	return kit.Client(c.t, c.brokers[0].Addr, append(options, kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
}

func (c *cluster) admin() *kadm.Client { return kadm.NewClient(c.client()) }

func (c *cluster) awaitWhole() {
	c.t.Helper()
	admin := c.admin()
	kit.Eventually(c.t, func() error { return kit.Whole(kit.Context(c.t), admin, len(c.brokers)) })
}

// run runs a tool, and checks that it succeeds and that its output contains each string in want.
func (c *cluster) run(line string, want ...string) {
	c.t.Helper()
	c.ends(0, line, want...)
}

func (c *cluster) ends(code int, line string, want ...string) {
	c.t.Helper()
	args := append(strings.Fields(line), "--bootstrap-server", c.brokers[0].Addr)
	result := kit.Tool(kit.Context(c.t), c.t, "", args[0], args[1:]...)
	output := result.Stdout + result.Stderr
	if result.Code != code || slices.ContainsFunc(want, func(text string) bool { return !strings.Contains(output, text) }) {
		c.t.Fatalf("gregor %s ends with %d, want %d and %q:\n%s", line, result.Code, code, want, output)
	}
}

// produce writes each word to partition 0.
func (c *cluster) produce(topic, values string) {
	c.t.Helper()
	client := c.client()
	defer client.Close()
	for value := range strings.FieldsSeq(values) {
		kit.Produce(c.t, client, &kgo.Record{Topic: topic, Key: []byte(value), Value: []byte(value)})
	}
}

// wantRecords checks what a read_committed consumer sees in partition 0, given as "OFFSET:VALUE
// ...". To know where to stop, it first appends the record "end", which is not compared.
func (c *cluster) wantRecords(topic, want string) {
	c.t.Helper()
	end := &kgo.Record{Topic: topic, Key: []byte("end"), Value: []byte("end")}
	kit.Produce(c.t, c.client(), end)
	var got []string
	for _, r := range kit.ReadPartition(c.t, c.brokers[0].Addr, topic, 0, end.Offset+1, kgo.FetchIsolationLevel(kgo.ReadCommitted())) {
		if r.Offset < end.Offset {
			got = append(got, fmt.Sprintf("%d:%s", r.Offset, r.Value))
		}
	}
	if strings.Join(got, " ") != want {
		c.t.Fatalf("topic %s has %q, want %q", topic, got, want)
	}
}

func (c *cluster) awaitTrash(what string, holds func([]trash.Topic) bool) (list []trash.Topic) {
	c.t.Helper()
	client := c.client()
	kit.Eventually(c.t, func() (err error) {
		list, err = trash.List(kit.Context(c.t), client)
		if err == nil && !holds(list) {
			err = fmt.Errorf("waited in vain until %s: %+v", what, list)
		}
		return err
	})
	return list
}

func (c *cluster) strays(broker int) []string {
	paths, err := filepath.Glob(filepath.Join(c.brokers[broker-1].Dir, "*-stray"))
	c.must(err)
	return paths
}

func (c *cluster) awaitEmptyTrash() {
	c.t.Helper()
	c.awaitTrash("the trash is empty", func(list []trash.Topic) bool { return len(list) == 0 })
	for i := range c.brokers {
		kit.Until(c.t, "the logs of the trash are gone", func() bool { return len(c.strays(i+1)) == 0 })
	}
}
