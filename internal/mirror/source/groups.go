package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/base/words"
	"gregor/internal/mirror"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/lag"
	"gregor/internal/protocol/request"
	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// groupsAtOnce is the number of groups in one OffsetFetch.
const groupsAtOnce = 200

// Group is a group of any cluster, with its committed offsets.
type Group struct {
	Name       string
	IsShare    bool
	HasMembers bool
	// HasOwnCommit answers GroupQuery.AsksForOwnCommit.
	HasOwnCommit bool
	// LastUseMs is when a share group of gregor last had a running member, or 0.
	LastUseMs int64
	Offsets   []Commit
	Err       error // Err says why offsets are missing.
}

// Commit is a committed offset, or the start offset of a share group.
type Commit struct {
	ident.TopicPartition
	Offset   int64
	Metadata string
}

// GroupQuery says which groups to read.
type GroupQuery struct {
	Matches func(group string) bool
	// TopicNames resolves the ids by which newer responses name topics.
	TopicNames map[ident.UUID]string
	// HasTopic, unless it is nil, limits the offsets of consumer groups and their errors.
	HasTopic func(topic string) bool
	// RequireStable makes an offset in an open transaction an error.
	RequireStable bool
	// AsksForOwnCommit asks a target whether its own clients have committed for a mirrored topic.
	AsksForOwnCommit bool
}

// Listing has the groups that one broker coordinates. A [Coverage] tells whether the listings of
// several brokers lack any.
type Listing struct {
	Groups          []Group
	partitions      []bool // see [wire.ListedPartitions]
	tellsPartitions bool
}

// Groups returns the groups that one broker coordinates, with their offsets.
func Groups(ctx context.Context, client mirror.Client, broker int32, q GroupQuery) (l Listing, _ error) {
	req := kmsg.NewPtrListGroupsRequest()
	wire.AskForListedPartitions(req)
	listed, err := req.RequestWith(ctx, client(broker))
	if err == nil {
		err = Refusal(listed.ErrorCode, nil, "Describe on the groups")
	}
	if err != nil {
		return l, fmt.Errorf("the groups of broker %d cannot be listed: %w", broker, err)
	}
	var matching []Group
	for _, g := range listed.Groups {
		group := Group{Name: g.Group, IsShare: strings.EqualFold(g.GroupType, "share")}
		group.HasMembers = g.GroupState != "" && g.GroupState != "Empty" && g.GroupState != "Dead"
		if q.Matches(g.Group) {
			matching = append(matching, group)
		}
	}
	l.Groups = WithOffsets(ctx, client(broker), matching, q)
	l.partitions, l.tellsPartitions = wire.ListedPartitions(listed)
	return l, nil
}

// WithOffsets returns groups of any type with their offsets, in another order.
func WithOffsets(ctx context.Context, coordinator kmsg.Requestor, groups []Group, q GroupQuery) []Group {
	var consumers, shares []Group
	for _, g := range groups {
		if g.IsShare {
			shares = append(shares, g)
		} else {
			consumers = append(consumers, g)
		}
	}
	for some := range slices.Chunk(consumers, groupsAtOnce) {
		FetchOffsets(ctx, coordinator, some, q)
	}
	for some := range slices.Chunk(shares, groupsAtOnce) {
		FetchShareOffsets(ctx, coordinator, some)
	}
	return append(consumers, shares...)
}

// FetchOffsets fills in the offsets of groups other than share groups.
func FetchOffsets(ctx context.Context, coordinator kmsg.Requestor, groups []Group, q GroupQuery) {
	req := kmsg.NewPtrOffsetFetchRequest()
	req.Group = groups[0].Name
	req.RequireStable = q.RequireStable
	byName := map[string]*Group{}
	for i := range groups {
		wanted := kmsg.NewOffsetFetchRequestGroup()
		wanted.Group = groups[i].Name
		if q.AsksForOwnCommit {
			wire.SetOwnUse(&wanted.UnknownTags)
		}
		req.Groups = append(req.Groups, wanted)
		byName[groups[i].Name] = &groups[i]
	}
	resp, err := req.RequestWith(ctx, coordinator)
	for i := range groups {
		groups[i].Err = cmp.Or(err, request.ErrIncomplete)
	}
	if err != nil {
		return
	}
	const firstWithGroups = 8
	if resp.Version < firstWithGroups {
		resp.Groups = []kmsg.OffsetFetchResponseGroup{onlyGroupOf(req.Group, resp)}
		for i := 1; i < len(groups); i++ {
			FetchOffsets(ctx, coordinator, groups[i:i+1], q)
		}
	}
	for _, answer := range resp.Groups {
		if g := byName[answer.Group]; g != nil {
			g.take(&answer, q)
		}
	}
}

// onlyGroupOf converts a response of Kafka 2, which has one group.
func onlyGroupOf(name string, resp *kmsg.OffsetFetchResponse) kmsg.OffsetFetchResponseGroup {
	g := kmsg.OffsetFetchResponseGroup{Group: name, ErrorCode: resp.ErrorCode}
	for _, t := range resp.Topics {
		topic := kmsg.OffsetFetchResponseGroupTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			topic.Partitions = append(topic.Partitions, kmsg.OffsetFetchResponseGroupTopicPartition(p))
		}
		g.Topics = append(g.Topics, topic)
	}
	return g
}

// permission returns what a user needs to read the offsets of the group.
func (g *Group) permission() string {
	return "Describe on group " + words.Printable(g.Name, maxTextBytes)
}

func (g *Group) take(answer *kmsg.OffsetFetchResponseGroup, q GroupQuery) {
	needs := g.permission()
	g.HasOwnCommit = wire.HasOwnUse(&answer.UnknownTags)
	g.Err = Refusal(answer.ErrorCode, nil, needs)
	for _, t := range answer.Topics {
		topic := cmp.Or(t.Topic, q.TopicNames[t.TopicID])
		if q.HasTopic != nil && topic != "" && !q.HasTopic(topic) {
			continue
		}
		for _, p := range t.Partitions {
			g.Err = cmp.Or(g.Err, Refusal(p.ErrorCode, nil, needs))
			if p.ErrorCode != 0 || p.Offset < 0 {
				continue
			}
			commit := Commit{Offset: p.Offset}
			commit.Topic, commit.Partition = topic, p.Partition
			if p.Metadata != nil {
				commit.Metadata = *p.Metadata
			}
			g.Offsets = append(g.Offsets, commit)
		}
	}
}

// FetchShareOffsets fills in the start offsets of share groups.
func FetchShareOffsets(ctx context.Context, coordinator kmsg.Requestor, groups []Group) {
	names := make([]string, len(groups))
	for i := range groups {
		names[i] = groups[i].Name
	}
	found, err := lag.Shared(ctx, coordinator, names)
	for i := range groups {
		g := &groups[i]
		at := slices.IndexFunc(found, func(other lag.Group) bool { return other.Name == g.Name })
		if at < 0 {
			g.Err = cmp.Or(err, request.ErrIncomplete)
			continue
		}
		g.Err = found[at].Err
		g.LastUseMs = found[at].LastUseMs
		if code, ok := errors.AsType[*kerr.Error](g.Err); ok {
			g.Err = Refusal(code.Code, nil, g.permission())
		}
		for _, p := range found[at].Positions {
			if p.Offset >= 0 {
				g.Offsets = append(g.Offsets, Commit{TopicPartition: p.TopicPartition, Offset: p.Offset})
			}
		}
	}
}
