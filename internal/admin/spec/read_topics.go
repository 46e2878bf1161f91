package spec

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func (r *reader) readTopics(ctx context.Context) error {
	found, err := r.listTopics(ctx)
	if err != nil {
		return err
	}
	if r.options.Effective {
		r.Inherited = map[string]map[string]string{}
	}
	shared := map[string]map[string]string{}
	err = r.describe(ctx, Topics, slices.Sorted(maps.Keys(found)), func(name string, described []request.Config, err error) error {
		t, at := found[name], Place{Part: Topics, Name: name}
		switch {
		case errors.Is(err, kerr.UnknownTopicOrPartition): // It was deleted meanwhile.
			return nil
		case request.IsDenial(err):
			r.deny(at, "the settings of "+at.Resource(), "DescribeConfigs on "+at.Resource())
		case err != nil:
			return err
		case r.options.Effective:
			r.Inherited[name] = inherited(described, shared)
		}
		t.Settings = r.own(at, described)
		r.Topics = append(r.Topics, t)
		return nil
	})
	slices.SortFunc(r.Topics, func(a, b Topic) int { return cmp.Compare(a.Name, b.Name) })
	return err
}

// inherited returns the values that a topic takes from the brokers. Equal results are one map.
func inherited(described []request.Config, shared map[string]map[string]string) map[string]string {
	isInherited := func(c *request.Config) bool {
		return c.Source != kmsg.ConfigSourceDynamicTopicConfig && c.Value != nil && !c.IsSensitive
	}
	key := make([]byte, 0, 2048)
	for i := range described {
		if c := &described[i]; isInherited(c) {
			key = append(append(key, c.Name...), '=')
			key = append(append(key, *c.Value...), 0)
		}
	}
	values := shared[string(key)]
	if values == nil {
		values = map[string]string{}
		for _, c := range described {
			if isInherited(&c) && !isState(Topics, c.Name) {
				values[c.Name] = *c.Value
			}
		}
		shared[string(key)] = values
	}
	return values
}

// listTopics returns the selected topics without their settings.
func (r *reader) listTopics(ctx context.Context) (map[string]Topic, error) {
	req := request.NewMetadata()
	req.Topics = nil
	resp, err := ask(ctx, r.to(anyBroker), req, func(a *kmsg.MetadataResponse) error {
		for _, t := range a.Topics {
			if t.Topic == nil || len(t.Partitions) == 0 {
				return cmp.Or(request.Answer(t.ErrorCode, nil), request.ErrIncomplete)
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	for _, b := range resp.Brokers {
		r.brokers = append(r.brokers, b.NodeID)
	}
	moves, err := r.listMoves(ctx)
	if err != nil {
		return nil, err
	}
	found := map[string]Topic{}
	r.topicIDs = map[string]ident.UUID{}
	for _, t := range resp.Topics {
		name := *t.Topic
		if r.options.Topics == nil && !ident.IsOfBrokers(name) || r.options.Topics != nil && r.options.Topics(name) {
			found[name] = Topic{Name: name, Partitions: int32(len(t.Partitions)), Replicas: replicationFactor(t, moves)}
			r.topicIDs[name] = t.TopicID
		}
	}
	return found, r.probeTopics(ctx)
}

// listMoves returns the running reassignments, or none if the user may not see them.
func (r *reader) listMoves(ctx context.Context) (moves request.Reassignments, err error) {
	if !r.supports(kmsg.ListPartitionReassignments, 0) {
		return nil, nil
	}
	err = request.Retry(ctx, patience, func() error {
		moves, err = request.ListReassignments(ctx, r.to(anyBroker), timeoutMs, request.Answer)
		return err
	})
	if request.IsDenial(err) {
		return nil, nil
	}
	return moves, err
}

// replicationFactor returns the fewest replicas that a partition has apart from those that a
// reassignment is adding. Taking the fewest also hides a move that moves does not list.
func replicationFactor(t kmsg.MetadataResponseTopic, moves request.Reassignments) int16 {
	fewest := 0
	for _, p := range t.Partitions {
		n := len(p.Replicas)
		if move, isMoving := moves[ident.TopicPartition{Topic: *t.Topic, Partition: p.Partition}]; isMoving {
			n = len(move.Replicas) - len(move.AddingReplicas)
		}
		if fewest == 0 || n < fewest {
			fewest = n
		}
	}
	return int16(fewest)
}

// probeTopics finds out whether the cluster may have left out topics, which it does silently.
func (r *reader) probeTopics(ctx context.Context) error {
	if !r.supports(kmsg.Metadata, 4) { // An older request would create the topic.
		return nil
	}
	resp, err := ask(ctx, r.to(anyBroker), request.NewMetadata(ident.ProbeTopic), func(*kmsg.MetadataResponse) error { return nil })
	if err == nil && len(resp.Topics) == 1 && resp.Topics[0].ErrorCode == kerr.TopicAuthorizationFailed.Code {
		r.Missing = append(r.Missing, Missing{
			Kind: Hidden, Part: Topics, What: "any topics that are hidden from the user", Reason: "the user needs Describe on all topics",
		})
	}
	return err
}
