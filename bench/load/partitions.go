package load

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Partition is a partition with the address of its leader. In a list, the partitions of a topic are
// next to each other.
type Partition struct {
	Topic  string
	Index  int32
	Leader string
}

// ByTopic splits a list of partitions into one slice per topic. The partitions of a topic must be
// adjacent in the list.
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

// Serving waits until all partitions of the topics have a full ISR and their preferred leader, and
// returns them. It polls one topic at a time, to avoid slowing down a server that is opening
// thousands of partitions.
func (t Topics) Serving(ctx context.Context, addr string) (all []Partition, err error) {
	for _, name := range t.Names() {
		leaders, err := awaitPreferred(ctx, addr, name, t.Partitions, t.Replicas)
		if err != nil {
			return nil, err
		}
		for i, leader := range leaders {
			all = append(all, Partition{name, int32(i), leader})
		}
	}
	return all, nil
}

// AwaitLeaders waits until all the partitions have a full ISR and their preferred leader.
func AwaitLeaders(ctx context.Context, addr string, all []Partition, replicas int) error {
	for _, topic := range ByTopic(all) {
		if _, err := awaitPreferred(ctx, addr, topic[0].Topic, len(topic), replicas); err != nil {
			return err
		}
	}
	return nil
}

var errNotPreferred = errors.New("the leader is not the preferred one")

// awaitPreferred requests elections until every partition of the topic has its preferred leader. It
// returns the leaders' addresses.
func awaitPreferred(ctx context.Context, addr, topic string, partitions, replicas int) ([]string, error) {
	var leaders map[string][]string
	err := Await(ctx, func() (err error) {
		errPreferred := Ask(ctx, addr, preferredLeaders(topic))
		if leaders, err = leadersNow(ctx, addr, []string{topic}, partitions, replicas); err != nil {
			return err
		}
		if errors.Is(errPreferred, errNotPreferred) {
			err = Ask(ctx, addr, electAll())
		}
		return errors.Join(errPreferred, err)
	})
	return leaders[topic], err
}

// preferredLeaders returns a query that fails unless every partition of the topic is led by its
// first replica.
func preferredLeaders(topic string) Query {
	req := &kmsg.MetadataRequest{Version: 12, Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}}
	return NewQuery(req, func(resp *kmsg.MetadataResponse) error {
		for _, t := range resp.Topics {
			if err := kerr.ErrorForCode(t.ErrorCode); err != nil {
				return err
			}
			for _, p := range t.Partitions {
				if len(p.Replicas) == 0 || p.Leader != p.Replicas[0] {
					return fmt.Errorf("%s-%d: %w", topic, p.Partition, errNotPreferred)
				}
			}
		}
		return nil
	})
}

// electAll elects the preferred leader of every partition where that is possible.
func electAll() Query {
	req := &kmsg.ElectLeadersRequest{Version: 2, TimeoutMillis: 60_000}
	return NewQuery(req, func(resp *kmsg.ElectLeadersResponse) error { return kerr.ErrorForCode(resp.ErrorCode) })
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
