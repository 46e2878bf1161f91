package doctor

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// endOffsets reads the end offsets of the partitions that the broker leads. It uses the last stable
// offset rather than the high watermark. Otherwise a read_committed group that waits for an open
// transaction would appear stuck.
func (v *visit) endOffsets(ctx context.Context) error {
	ends, err := v.listOffsets(ctx, v.facts.ledBy(v.broker), request.Latest, readCommitted, checkGroups)
	v.broker.ends = ends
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
	req := kmsg.NewPtrOffsetFetchRequest()
	for _, name := range names {
		g := kmsg.NewOffsetFetchRequestGroup()
		g.Group = name
		req.Groups = append(req.Groups, g)
	}
	resp, err := req.RequestWith(ctx, v.conn)
	if err != nil || len(resp.Groups) < len(names) {
		return cmp.Or(err, request.ErrIncomplete)
	}
	byID := map[[16]byte]string{} // OffsetFetch v10 identifies topics by id.
	for _, t := range v.facts.Topics {
		byID[t.id] = t.Name
	}
	for _, r := range resp.Groups {
		if v.answered(s, r.Group, r.ErrorCode) == nil {
			continue
		}
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				if g := v.answered(s, r.Group, p.ErrorCode); g != nil && p.Offset >= 0 {
					g.Positions = append(g.Positions, position{at(cmp.Or(t.Topic, byID[t.TopicID]), p.Partition), p.Offset})
				}
			}
		}
	}
	return nil
}

func (v *visit) shareOffsets(ctx context.Context, s *sample, names []string) error {
	req := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	for _, name := range names {
		req.Groups = append(req.Groups, kmsg.DescribeShareGroupOffsetsRequestGroup{GroupID: name})
	}
	resp, err := req.RequestWith(ctx, v.conn)
	if err != nil || len(resp.Groups) < len(names) {
		return cmp.Or(err, request.ErrIncomplete)
	}
	for _, r := range resp.Groups {
		if v.answered(s, r.GroupID, r.ErrorCode) == nil {
			continue
		}
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				if g := v.answered(s, r.GroupID, p.ErrorCode); g != nil && p.StartOffset >= 0 {
					g.Positions = append(g.Positions, position{at(t.Topic, p.Partition), p.StartOffset})
				}
			}
		}
	}
	return nil
}

func (v *visit) classicAssignments(ctx context.Context, s *sample, names []string) error {
	resp, err := (&kmsg.DescribeGroupsRequest{Groups: names}).RequestWith(ctx, v.conn)
	if err != nil {
		return err
	}
	for _, r := range resp.Groups {
		if g := v.answered(s, r.Group, r.ErrorCode); g != nil && r.ProtocolType == "consumer" {
			g.assigned = assignedTopics(r.Members)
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
