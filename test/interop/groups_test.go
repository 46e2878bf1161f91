package interop

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/test/kit"
)

// TestGroupsWithMembers compares the output of gregor's and Apache Kafka's tools for groups with
// active members.
func TestGroupsWithMembers(t *testing.T) {
	t.Parallel()
	s := kit.Start(t, kit.Options{})
	p := newPair(t, s)
	kit.CreateTopic(t, s.Addr, "watched", 3)
	producer := kit.Client(t, s.Addr, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	for i := range int32(7) {
		kit.Produce(t, producer, &kgo.Record{Topic: "watched", Partition: i % 2, Value: []byte("v")})
	}
	member(t, s, kgo.ConsumerGroup("lively"), kgo.ClientID("first"))
	member(t, s, kgo.ConsumerGroup("lively"), kgo.ClientID("second"), kgo.InstanceID("instance-2"))
	settled(t, s, "lively", 2)

	for _, args := range [][]string{
		{"consumer-groups", "--describe", "--group", "lively"},
		{"consumer-groups", "--describe", "--group", "lively", "--members"},
		{"consumer-groups", "--describe", "--group", "lively", "--members", "--verbose"},
		{"consumer-groups", "--describe", "--group", "lively", "--state"},
		{"consumer-groups", "--describe", "--all-groups"},
		{"consumer-groups", "--describe", "--all-groups", "--state"},
		{"consumer-groups", "--list", "--state"},
		{"consumer-groups", "--list", "--state", "Stable"},
		{"consumer-groups", "--list", "--type"},
	} {
		p.compare(t, step{kind: "sort", args: args})
	}
	p.compare(t, step{kind: "sort", args: words("consumer-groups --delete-offsets --group lively --topic watched"), onlyOursFails: true})
	for _, args := range [][]string{
		{"consumer-groups", "--delete", "--group", "lively"},
		{"consumer-groups", "--reset-offsets", "--group", "lively", "--topic", "watched", "--to-earliest", "--execute"},
	} {
		p.compare(t, step{kind: "error", args: args, onlyOursFails: true})
	}
}

// member joins a group and stays in it until the test ends.
func member(t *testing.T, s *kit.Server, options ...kgo.Opt) {
	t.Helper()
	c := kit.Client(t, s.Addr, append(options, kgo.ConsumeTopics("watched"), kgo.HeartbeatInterval(200*time.Millisecond),
		kgo.Balancers(kgo.RangeBalancer()), kgo.AutoCommitInterval(200*time.Millisecond))...)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for ctx.Err() == nil {
			c.PollFetches(ctx)
		}
	}()
	t.Cleanup(func() { cancel(); <-done })
}

// settled waits until a group is stable, has the given number of members, and has no lag.
func settled(t *testing.T, s *kit.Server, group string, members int) {
	t.Helper()
	ctx := kit.Context(t)
	admin := kadm.NewClient(kit.Client(t, s.Addr))
	kit.Eventually(t, func() error {
		lags, err := admin.Lag(ctx, group)
		l := lags[group]
		if err != nil || l.State != "Stable" || len(l.Members) != members || l.Error() != nil || l.Lag.Total() != 0 {
			return fmt.Errorf("group %s has not settled: %+v, %v", group, l, err)
		}
		return nil
	})
}
