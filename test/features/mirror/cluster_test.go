// Package mirror tests `gregor mirror` between running clusters of gregor. test/interop has Apache
// Kafka as the source, and test/sim/nodes the failures at each step.
package mirror

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestMain(m *testing.M) { kit.Main(m) }

var quick = []string{
	"auto.create.topics.enable=false", "group.initial.rebalance.delay.ms=0",
	"offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1",
}

// cluster is a source or a target. Tools and clients go to its first broker.
type cluster struct {
	t       *testing.T
	brokers []*kit.Server
	addr    string
	// login has the options of the tools for the user that they act as.
	login []string
}

// start starts a cluster of one node.
func start(t *testing.T, settings ...string) *cluster {
	return of(t, kit.Start(t, kit.Options{Ours: true, Extra: slices.Concat(quick, settings)}))
}

func of(t *testing.T, brokers ...*kit.Server) *cluster {
	c := &cluster{t: t, brokers: brokers, addr: brokers[0].Addr}
	admin := c.admin()
	kit.Eventually(t, func() error { return kit.Whole(kit.Context(t), admin, len(brokers)) })
	return c
}

// following returns a source with the topic orders, and a target that follows all of it as mirror
// dr.
func following(t *testing.T, records string, ofTarget ...string) (source, target *cluster) {
	source, target = start(t), start(t, ofTarget...)
	source.run("topics --create --topic orders")
	source.produce("orders", records)
	target.follow(source)
	target.awaitEnd("orders", len(strings.Fields(records)))
	return source, target
}

func (c *cluster) follow(source *cluster) {
	c.t.Helper()
	c.run("mirror create dr --topics .* --groups .* --source " + source.addr)
}

func (c *cluster) client(options ...kgo.Opt) *kgo.Client {
	return kit.Client(c.t, c.addr, append(options, kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
}

func (c *cluster) admin() *kadm.Client { return kadm.NewClient(c.client()) }

// try runs a tool. It returns the output, and an error unless the tool ends with the code and
// prints each text of want.
func (c *cluster) try(code int, line string, want ...string) (string, error) {
	args := slices.Concat(strings.Fields(line), []string{"--bootstrap-server", c.addr}, c.login)
	result := kit.Tool(kit.Context(c.t), c.t, "", args[0], args[1:]...)
	output := result.Stdout + result.Stderr
	if result.Code != code || slices.ContainsFunc(want, func(text string) bool { return !strings.Contains(output, text) }) {
		return output, fmt.Errorf("gregor %s ends with %d, want %d and %q:\n%s", line, result.Code, code, want, output)
	}
	return output, nil
}

func (c *cluster) run(line string, want ...string) string {
	c.t.Helper()
	output, err := c.try(0, line, want...)
	kit.Must(c.t, err)
	return output
}

func (c *cluster) fails(line string, want ...string) {
	c.t.Helper()
	_, err := c.try(1, line, want...)
	kit.Must(c.t, err)
}

// await repeats a tool until it succeeds and prints each text of want.
func (c *cluster) await(line string, want ...string) {
	c.t.Helper()
	kit.Eventually(c.t, func() error {
		_, err := c.try(0, line, want...)
		return err
	})
}

// status has the fields of gregor mirror status --json that programs can rely on.
type status struct {
	Mirrors []struct {
		Name   string `json:"name"`
		Topics []struct {
			Name       string      `json:"name"`
			State      string      `json:"state"`
			Partitions []partition `json:"partitions"`
		} `json:"topics"`
	} `json:"mirrors"`
}

type partition struct {
	Partition int    `json:"partition"`
	End       int    `json:"end"`
	Lag       int    `json:"lag"`
	Error     string `json:"error"`
}

// awaitTopic waits until the status of a topic satisfies holds.
func (c *cluster) awaitTopic(topic, what string, holds func(state string, partitions []partition) bool) {
	c.t.Helper()
	kit.Eventually(c.t, func() error {
		var s status
		output := c.run("mirror status --json")
		kit.Must(c.t, json.Unmarshal([]byte(output), &s))
		for _, m := range s.Mirrors {
			for _, t := range m.Topics {
				if t.Name == topic && holds(t.State, t.Partitions) {
					return nil
				}
			}
		}
		return fmt.Errorf("want that topic %s %s, got %s", topic, what, output)
	})
}

// awaitEnd waits until the partitions of a topic follow without lag, and end at the given offsets.
func (c *cluster) awaitEnd(topic string, ends ...int) {
	c.t.Helper()
	var want []partition
	for i, end := range ends {
		want = append(want, partition{Partition: i, End: end})
	}
	c.awaitTopic(topic, fmt.Sprint("ends at ", ends), func(state string, got []partition) bool {
		return state == "following" && slices.Equal(got, want)
	})
}

func (c *cluster) awaitError(topic, part string) {
	c.t.Helper()
	c.awaitTopic(topic, "has the error "+part, func(_ string, got []partition) bool { return strings.Contains(got[0].Error, part) })
}

// produce writes each word to partition 0, in a batch of its own.
func (c *cluster) produce(topic, values string) {
	c.t.Helper()
	client := c.client()
	defer client.Close()
	for value := range strings.FieldsSeq(values) {
		kit.Produce(c.t, client, newRecord(topic, value))
	}
}

// deleteBelow deletes the records of partition 0 below an offset.
func (c *cluster) deleteBelow(topic string, offset int64) {
	c.t.Helper()
	var start kadm.Offsets
	start.Add(kadm.Offset{Topic: topic, At: offset})
	kit.Must(c.t, kit.MustGet(c.admin().DeleteRecords(kit.Context(c.t), start)).Error())
}

func newRecord(topic, value string) *kgo.Record {
	return &kgo.Record{Topic: topic, Key: []byte(value), Value: []byte(value)}
}

// wantRecords checks what a read_committed consumer sees in partition 0, given as "OFFSET:VALUE
// ...".
func (c *cluster) wantRecords(topic, want string) {
	c.t.Helper()
	kit.Eventually(c.t, func() error {
		output, err := c.try(0, "consume "+topic+" --partition 0 --output json --value-as text")
		if err != nil {
			return err
		}
		var got []string
		for line := range strings.Lines(output) {
			var r struct {
				Offset int64
				Value  string
			}
			if json.Unmarshal([]byte(line), &r) == nil {
				got = append(got, fmt.Sprintf("%d:%s", r.Offset, r.Value))
			}
		}
		if strings.Join(got, " ") != want {
			return fmt.Errorf("topic %s has %q, want %q", topic, got, want)
		}
		return nil
	})
}

// commit commits an offset for partition 0.
func (c *cluster) commit(group, topic string, offset int64) {
	c.t.Helper()
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: topic, At: offset, LeaderEpoch: 0, Metadata: "note"})
	admin := c.admin()
	kit.Retry(c.t, func() error { return admin.CommitAllOffsets(kit.Context(c.t), group, offsets) })
}

// awaitOffset waits until a group has an offset for partition 0, and returns the commit.
func (c *cluster) awaitOffset(group, topic string, want int64) (got kadm.OffsetResponse) {
	c.t.Helper()
	admin := c.admin()
	kit.Eventually(c.t, func() error {
		offsets, err := admin.FetchOffsets(kit.Context(c.t), group)
		commit, found := offsets.Lookup(topic, 0)
		if err != nil || !found || commit.At != want {
			return fmt.Errorf("group %s has the offsets %v (%v), want %d", group, offsets, err, want)
		}
		got = commit
		return nil
	})
	return got
}
