package doctor

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/lag"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// measureLags asks the leaders what waits for the groups of the first sample.
func (c *collector) measureLags(ctx context.Context, visits []*visit) error {
	var groups []*group
	var positions []lag.Position
	leaders := map[ident.TopicPartition]int32{}
	connections := map[int32]kmsg.Requestor{}
	for _, v := range visits {
		for _, g := range v.broker.Samples[0].Groups {
			groups = append(groups, g)
			positions = append(positions, g.Positions...)
		}
		if v.failed(v.conn.failed, checkGroups) {
			continue
		}
		connections[v.broker.ID] = v.conn.client.SeedBrokers()[0]
		for _, p := range c.facts.ledBy(v.broker) {
			leaders[p] = v.broker.ID
		}
	}
	cluster := lag.Cluster{
		At: func(id int32) kmsg.Requestor { return connections[id] },
		Locate: func(p ident.TopicPartition) (ident.UUID, int32) {
			if leader, found := leaders[p]; found {
				return c.facts.topic(p.Topic).id, leader
			}
			return ident.UUID{}, lag.Unknown
		},
	}
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	meter := lag.Meter{Count: true}
	lags, err := meter.Measure(ctx, cluster, positions)
	for _, g := range groups {
		g.lags = lags[:len(g.Positions)]
		lags = lags[len(g.Positions):]
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return errTimeout
	}
	return err
}

// groups reads the groups that the broker coordinates.
func (v *visit) groups(ctx context.Context, s *sample) error {
	resp, err := kmsg.NewPtrListGroupsRequest().RequestWith(ctx, v.conn)
	if err != nil {
		return err
	}
	s.Groups = map[string]*group{}
	byType := map[string][]string{}
	for _, g := range resp.Groups {
		kind := cmp.Or(strings.ToLower(g.GroupType), "classic")
		s.Groups[g.Group] = &group{Type: kind, State: g.GroupState}
		byType[kind] = append(byType[kind], g.Group)
	}
	read := func(ask func(context.Context, *sample, []string) error, names []string) {
		if len(names) > 0 {
			v.failed(ask(ctx, s, names), checkGroups)
		}
	}
	read(v.committedOffsets, slices.Concat(byType["classic"], byType["consumer"], byType["streams"]))
	read(v.shareOffsets, byType["share"])
	read(v.classicAssignments, byType["classic"])
	read(v.consumerAssignments, byType["consumer"])
	read(v.shareAssignments, byType["share"])
	return kerr.ErrorForCode(resp.ErrorCode)
}

// answered checks the error code in a broker's response about a group. On success, it returns the
// group's entry in s. Otherwise it marks the report on groups as incomplete, and returns nil.
func (v *visit) answered(s *sample, name string, code int16) *group {
	if code != 0 {
		v.recordGap(named("group", name), kerr.ErrorForCode(code), checkGroups)
		return nil
	}
	return s.Groups[name]
}

func (v *visit) committedOffsets(ctx context.Context, s *sample, names []string) error {
	byID := map[ident.UUID]string{}
	for _, t := range v.facts.Topics {
		byID[t.id] = t.Name
	}
	groups, err := lag.Committed(ctx, v.conn, names, func(id ident.UUID) string { return byID[id] })
	v.keepPositions(s, groups)
	return err
}

func (v *visit) shareOffsets(ctx context.Context, s *sample, names []string) error {
	groups, err := lag.Shared(ctx, v.conn, names)
	v.keepPositions(s, groups)
	return err
}

func (v *visit) keepPositions(s *sample, answers []lag.Group) {
	for _, answer := range answers {
		v.recordGap(named("group", answer.Name), answer.Err, checkGroups)
		if g := s.Groups[answer.Name]; g != nil {
			g.Positions = answer.Positions
		}
	}
}

func (v *visit) classicAssignments(ctx context.Context, s *sample, names []string) error {
	resp, err := (&kmsg.DescribeGroupsRequest{Groups: names}).RequestWith(ctx, v.conn)
	if err != nil {
		return err
	}
	for _, r := range resp.Groups {
		if g := v.answered(s, r.Group, r.ErrorCode); g != nil && r.ProtocolType == "consumer" {
			g.assigned = assignedTopics(r.Members)
			g.protocol = r.Protocol
		}
	}
	return nil
}

// assignedTopics returns the topics assigned to the members of a classic consumer group. It returns
// nil if an assignment cannot be decoded, as happens during a rebalance.
func assignedTopics(members []kmsg.DescribeGroupsResponseGroupMember) map[string]bool {
	assigned := map[string]bool{}
	for _, m := range members {
		topics, ok := request.AssignmentOf(m)
		if !ok {
			return nil
		}
		for _, t := range topics {
			assigned[t.Topic] = true
		}
	}
	return assigned
}

func (v *visit) consumerAssignments(ctx context.Context, s *sample, names []string) error {
	resp, err := (&kmsg.ConsumerGroupDescribeRequest{Groups: names}).RequestWith(ctx, v.conn)
	if err != nil {
		return err
	}
	for _, r := range resp.Groups {
		if g := v.answered(s, r.Group, r.ErrorCode); g != nil {
			g.assigned = map[string]bool{}
			for _, m := range r.Members {
				for _, t := range m.TargetAssignment.TopicPartitions {
					g.assigned[t.Topic] = true
				}
			}
		}
	}
	return nil
}

func (v *visit) shareAssignments(ctx context.Context, s *sample, names []string) error {
	resp, err := (&kmsg.ShareGroupDescribeRequest{GroupIDs: names}).RequestWith(ctx, v.conn)
	if err != nil {
		return err
	}
	for _, r := range resp.Groups {
		if g := v.answered(s, r.GroupID, r.ErrorCode); g != nil {
			g.assigned = map[string]bool{}
			for _, m := range r.Members {
				for _, name := range m.SubscribedTopicNames {
					g.assigned[name] = true
				}
			}
		}
	}
	return nil
}
