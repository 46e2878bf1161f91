package replicas

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/cli/tool"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// These settings throttle replica moves. The broker settings limit the rate, and the topic settings
// select the replicas.
var (
	brokerThrottles = []string{
		"leader.replication.throttled.rate", "follower.replication.throttled.rate", "replica.alter.log.dirs.io.max.bytes.per.second",
	}
	topicThrottles = []string{"leader.replication.throttled.replicas", "follower.replication.throttled.replicas"}
)

// partitionMove lists the brokers that send and receive a partition's data during a reassignment.
type partitionMove struct{ sources, destinations []int32 }

// movesOf combines the running reassignments with the proposed ones. If a partition is in both, the
// source brokers come from the running reassignment, and the destinations from the proposed one.
func movesOf(
	running map[ident.TopicPartition]kmsg.ListPartitionReassignmentsResponseTopicPartition, proposed, current assignment,
) map[ident.TopicPartition]partitionMove {
	moves := map[ident.TopicPartition]partitionMove{}
	without := func(ids, others []int32) []int32 {
		return slices.DeleteFunc(slices.Clone(ids), func(id int32) bool { return slices.Contains(others, id) })
	}
	for tp, r := range running {
		moves[tp] = partitionMove{without(r.Replicas, r.AddingReplicas), r.AddingReplicas}
	}
	for tp, replicas := range proposed {
		sources := current[tp]
		if m, ok := moves[tp]; ok {
			sources = m.sources
		}
		moves[tp] = partitionMove{sources, without(replicas, sources)}
	}
	return moves
}

// throttledReplicas returns each topic's values for the leader and follower
// replication.throttled.replicas settings, as partition:broker,...
func throttledReplicas(moves map[ident.TopicPartition]partitionMove) (leaders, followers map[string]string) {
	leaders, followers = map[string]string{}, map[string]string{}
	ident.ByTopic(ident.SortedPartitions(moves), func(topic string, ids []int32) {
		var from, to []string
		for _, id := range ids {
			m := moves[ident.TopicPartition{Topic: topic, Partition: id}]
			for _, broker := range m.sources {
				from = append(from, fmt.Sprintf("%d:%d", id, broker))
			}
			for _, broker := range m.destinations {
				to = append(to, fmt.Sprintf("%d:%d", id, broker))
			}
		}
		leaders[topic], followers[topic] = joinSorted(from), joinSorted(to)
	})
	return leaders, followers
}

// alterConfigs changes the settings of topics or brokers. A change to a broker's settings must be
// sent to that broker.
func (c *reassigner) alterConfigs(ctx context.Context, kind kmsg.ConfigResourceType, changes request.ConfigEdits) error {
	if len(changes) == 0 {
		return nil
	}
	return request.AlterConfigs(ctx, c, request.NewAlterConfigs(kind, changes), tool.Answer)
}

// throttle limits the rate of moves before they start. It first marks the throttled replicas on the
// topics, and then sets the rate on the brokers.
func (c *reassigner) throttle(ctx context.Context, moves map[ident.TopicPartition]partitionMove, bytesPerSecond int64) error {
	leaders, followers := throttledReplicas(moves)
	changes := request.ConfigEdits{}
	for topic := range leaders {
		from, to := leaders[topic], followers[topic]
		changes[topic] = []request.ConfigEdit{request.SetConfig(topicThrottles[0], from), request.SetConfig(topicThrottles[1], to)}
	}
	if err := c.alterConfigs(ctx, kmsg.ConfigResourceTypeTopic, changes); err != nil {
		return err
	}
	brokers := map[int32]bool{}
	for _, m := range moves {
		for _, id := range slices.Concat(m.sources, m.destinations) {
			brokers[id] = true
		}
	}
	if err := c.limitBrokers(ctx, brokers, brokerThrottles[:2], bytesPerSecond); err != nil {
		return err
	}
	fmt.Fprintf(c.IO.Out, "The inter-broker throttle limit was set to %d B/s\n", bytesPerSecond)
	return nil
}

// throttleDirs limits moves between log directories.
func (c *reassigner) throttleDirs(ctx context.Context, moves map[topicReplica]string, bytesPerSecond int64) error {
	brokers := map[int32]bool{}
	for r := range moves {
		brokers[r.broker] = true
	}
	if err := c.limitBrokers(ctx, brokers, brokerThrottles[2:], bytesPerSecond); err != nil {
		return err
	}
	fmt.Fprintf(c.IO.Out, "The replica-alter-dir throttle limit was set to %d B/s\n", bytesPerSecond)
	return nil
}

func (c *reassigner) limitBrokers(ctx context.Context, brokers map[int32]bool, keys []string, bytesPerSecond int64) error {
	var edits []request.ConfigEdit
	for _, key := range keys {
		edits = append(edits, request.SetConfig(key, strconv.FormatInt(bytesPerSecond, 10)))
	}
	return c.eachBroker(ctx, brokers, edits)
}

// eachBroker applies the same config edits to several brokers. Without --bootstrap-controller, a
// broker that is down cannot be reconfigured, so it is skipped with a warning.
func (c *reassigner) eachBroker(ctx context.Context, brokers map[int32]bool, edits []request.ConfigEdit) error {
	up := slices.Sorted(maps.Keys(brokers))
	if !c.Direct {
		live, err := c.BrokerIDs(ctx)
		if err != nil {
			return err
		}
		up = slices.DeleteFunc(up, func(id int32) bool {
			down := !slices.Contains(live, id)
			if down {
				fmt.Fprintf(c.IO.Err, "WARN Broker %d is down: its throttles were not changed. Repeat the command when it is up again.\n",
					id)
				c.skippedBroker = true
			}
			return down
		})
	}
	changes := request.ConfigEdits{}
	for _, id := range up {
		changes[strconv.Itoa(int(id))] = edits
	}
	return c.alterConfigs(ctx, kmsg.ConfigResourceTypeBroker, changes)
}

// clearThrottles removes the throttles from the plan's topics and from the brokers. It clears all
// brokers of the cluster, because the source brokers of a completed move are no longer known.
func (c *reassigner) clearThrottles(ctx context.Context, plan *reassignment) error {
	brokers := map[int32]bool{}
	ids, err := c.BrokerIDs(ctx)
	if err != nil {
		return err
	}
	for _, id := range ids {
		brokers[id] = true
	}
	for _, p := range plan.partitions {
		for _, id := range p.Replicas {
			brokers[id] = true
		}
	}
	remove := func(keys []string) (changes []request.ConfigEdit) {
		for _, key := range keys {
			changes = append(changes, request.DeleteConfig(key))
		}
		return changes
	}
	c.say("Clearing broker-level throttles on broker%s %s", tool.Plural(len(brokers)), tool.Join(slices.Sorted(maps.Keys(brokers)), ","))
	if err := c.eachBroker(ctx, brokers, remove(brokerThrottles)); err != nil {
		return err
	}
	topics := plan.topics()
	c.say("Clearing topic-level throttles on topic%s %s", tool.Plural(len(topics)), strings.Join(topics, ","))
	changes := request.ConfigEdits{}
	for _, topic := range topics {
		changes[topic] = remove(topicThrottles)
	}
	return c.alterConfigs(ctx, kmsg.ConfigResourceTypeTopic, changes)
}

// say prints a line of text, unless the output is JSON.
func (c *reassigner) say(format string, args ...any) {
	if !c.asJSON {
		fmt.Fprintf(c.IO.Out, format+"\n", args...)
	}
}

func isUnknownTopic(err error) bool { return errors.Is(err, kerr.UnknownTopicOrPartition) }
