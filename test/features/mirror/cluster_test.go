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
)

func TestMain(m *testing.M) { kit.Main(m) }

var quick = []string{
	"auto.create.topics.enable=false", "group.initial.rebalance.delay.ms=0",
	"offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1",
}

// cluster is a source or a target.
type cluster struct{ kit.Fixture }

// start starts a cluster of one node.
func start(t *testing.T, settings ...string) *cluster {
	return of(t, kit.Start(t, kit.Options{Ours: true, Extra: slices.Concat(quick, settings)}))
}

func of(t *testing.T, brokers ...*kit.Server) *cluster {
	return &cluster{kit.NewFixture(t, brokers...)}
}

// following returns a source with the topic orders, and a target that follows all of it as mirror
// dr.
func following(t *testing.T, records string, ofTarget ...string) (source, target *cluster) {
	source, target = start(t), start(t, ofTarget...)
	source.Run("topics --create --topic orders")
	source.Produce("orders", records)
	target.follow(source)
	target.awaitEnd("orders", len(strings.Fields(records)))
	return source, target
}

func (c *cluster) follow(source *cluster, options ...string) {
	c.T.Helper()
	c.Run("mirror create dr --topics .* --source " + source.Addr + " " + strings.Join(options, " "))
}

// awaitFailure repeats a line until it ends with the exit code 1, and prints all of want.
func (c *cluster) awaitFailure(line string, want ...string) {
	c.T.Helper()
	kit.Eventually(c.T, func() error {
		_, err := c.Try(1, line, want...)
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
	c.T.Helper()
	kit.Eventually(c.T, func() error {
		var s status
		result, _ := c.Try(0, "mirror status --json") // The exit code is 1 while there is an error.
		output := result.Stdout
		kit.Must(c.T, json.Unmarshal([]byte(output), &s))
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
	c.T.Helper()
	var want []partition
	for i, end := range ends {
		want = append(want, partition{Partition: i, End: end})
	}
	c.awaitTopic(topic, fmt.Sprint("ends at ", ends), func(state string, got []partition) bool {
		return state == "following" && slices.Equal(got, want)
	})
}

func (c *cluster) awaitError(topic, part string) {
	c.T.Helper()
	c.awaitTopic(topic, "has the error "+part, func(_ string, got []partition) bool { return strings.Contains(got[0].Error, part) })
}

// wantRecords checks what a read_committed consumer sees in partition 0, given as "OFFSET:VALUE
// ...".
func (c *cluster) wantRecords(topic, want string) {
	c.T.Helper()
	kit.Eventually(c.T, func() error {
		result, err := c.Try(0, "consume "+topic+" --partition 0 --output json --value-as text")
		if err != nil {
			return err
		}
		var got []string
		for line := range strings.Lines(result.Stdout) {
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
	c.T.Helper()
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: topic, At: offset, LeaderEpoch: 0, Metadata: "note"})
	admin := c.Admin()
	kit.Retry(c.T, func() error { return admin.CommitAllOffsets(kit.Context(c.T), group, offsets) })
}

// awaitOffset waits until a group has an offset for partition 0, and returns the commit.
func (c *cluster) awaitOffset(group, topic string, want int64) (got kadm.OffsetResponse) {
	c.T.Helper()
	admin := c.Admin()
	kit.Eventually(c.T, func() error {
		offsets, err := admin.FetchOffsets(kit.Context(c.T), group)
		commit, found := offsets.Lookup(topic, 0)
		if err != nil || !found || commit.At != want {
			return fmt.Errorf("group %s has the offsets %v (%v), want %d", group, offsets, err, want)
		}
		got = commit
		return nil
	})
	return got
}
