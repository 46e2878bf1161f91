package trash

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/internal/metadata/trash"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestMain(m *testing.M) { kit.Main(m) }

const keepADay = "deleted.topic.retention.ms=86400000"

// cluster is a set of broker processes. Tests never stop the first broker for long.
type cluster struct {
	kit.Fixture
	controller *kit.Server
}

// start starts a dedicated controller and the given number of brokers.
func start(t *testing.T, brokers int, ofController []string, ofBrokers ...string) *cluster {
	controller, quorum := kit.StartController(t, ofController...)
	c := startBrokers(t, brokers, slices.Concat(quorum, ofBrokers)...)
	c.controller = controller
	return c
}

func startBrokers(t *testing.T, brokers int, settings ...string) *cluster {
	var servers []*kit.Server
	for id := 1; id <= brokers; id++ {
		own := []string{
			fmt.Sprint("node.id=", id), "auto.create.topics.enable=false",
			"offsets.topic.num.partitions=1", "offsets.topic.replication.factor=1",
			"transaction.state.log.num.partitions=1", "transaction.state.log.replication.factor=1", "transaction.state.log.min.isr=1",
		}
		servers = append(servers, kit.Start(t, kit.Options{Ours: true, Extra: append(own, settings...)}))
	}
	return &cluster{Fixture: kit.NewFixture(t, servers...)}
}

// wantRecords checks what a read_committed consumer sees in partition 0, given as "OFFSET:VALUE
// ...". To know where to stop, it first appends the record "end", which is not compared.
func (c *cluster) wantRecords(topic, want string) {
	c.T.Helper()
	end := kit.NewRecord(topic, "end")
	kit.Produce(c.T, c.Client(), end)
	var got []string
	for _, r := range kit.ReadPartition(c.T, c.Brokers[0].Addr, topic, 0, end.Offset+1, kgo.FetchIsolationLevel(kgo.ReadCommitted())) {
		if r.Offset < end.Offset {
			got = append(got, fmt.Sprintf("%d:%s", r.Offset, r.Value))
		}
	}
	if strings.Join(got, " ") != want {
		c.T.Fatalf("topic %s has %q, want %q", topic, got, want)
	}
}

func (c *cluster) awaitTrash(what string, holds func([]trash.Topic) bool) (list []trash.Topic) {
	c.T.Helper()
	client := c.Client()
	kit.Eventually(c.T, func() (err error) {
		list, err = trash.List(kit.Context(c.T), client)
		if err == nil && !holds(list) {
			err = fmt.Errorf("waited in vain until %s: %+v", what, list)
		}
		return err
	})
	return list
}

func (c *cluster) strays(broker int) []string {
	paths, err := filepath.Glob(filepath.Join(c.Brokers[broker-1].Dir, "*-stray"))
	kit.Must(c.T, err)
	return paths
}

func (c *cluster) awaitEmptyTrash() {
	c.T.Helper()
	c.awaitTrash("the trash is empty", func(list []trash.Topic) bool { return len(list) == 0 })
	for i := range c.Brokers {
		kit.Until(c.T, "the logs of the trash are gone", func() bool { return len(c.strays(i+1)) == 0 })
	}
}
