package load

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Partition is a partition with the address of its leader. In a list, the partitions of a topic are next to each other.
type Partition struct {
	Topic  string
	Index  int32
	Leader string
}

// ByTopic cuts a list of partitions into its topics.
func ByTopic(all []Partition) (topics [][]Partition) {
	first := 0
	for i, p := range all {
		if i+1 == len(all) || all[i+1].Topic != p.Topic {
			topics = append(topics, all[first:i+1])
			first = i + 1
		}
	}
	return topics
}

func byLeader(all []Partition) map[string][]Partition {
	led := map[string][]Partition{}
	for _, p := range all {
		led[p.Leader] = append(led[p.Leader], p)
	}
	return led
}

// Serving returns the topics' partitions when all are in sync and their leaders serve. It waits for one topic after the other, so
// that its questions do not slow down a server that is opening thousands of partitions.
func (t Topics) Serving(ctx context.Context, addr string) (all []Partition, err error) {
	for _, name := range t.Names() {
		err := Await(ctx, func() error {
			leaders, err := leadersNow(ctx, addr, []string{name}, t.Partitions, t.Replicas)
			for i, leader := range leaders[name] {
				all = append(all, Partition{name, int32(i), leader})
			}
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}

// AwaitLeaders waits until all partitions of some topics are in sync, and are served by the leaders of the list, which must be
// the preferred ones. It asks for elections where they are not.
func AwaitLeaders(ctx context.Context, addr string, all []Partition, replicas int) error {
	for _, topic := range ByTopic(all) {
		name := topic[0].Topic
		err := Await(ctx, func() error {
			leaders, err := leadersNow(ctx, addr, []string{name}, len(topic), replicas)
			if err != nil || slices.EqualFunc(topic, leaders[name], func(p Partition, leader string) bool { return p.Leader == leader }) {
				return err
			}
			// Without topics, the election is for all partitions. The next try shows its result.
			elect := &kmsg.ElectLeadersRequest{Version: 2, TimeoutMillis: 60_000}
			return Ask(ctx, addr, NewQuery(elect, func(resp *kmsg.ElectLeadersResponse) error {
				return fmt.Errorf("%s has other leaders; the election's error code is %d", name, resp.ErrorCode)
			}))
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// WriteEach writes a batch to each partition.
func WriteEach(ctx context.Context, all []Partition, batch []byte) error {
	for leader, led := range byLeader(all) {
		if err := Ask(ctx, leader, Write(batch, led...)); err != nil {
			return err
		}
	}
	return nil
}
