package source

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"gregor/internal/coordinator/group"
	"gregor/internal/coordinator/sharestate"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"
	"gregor/internal/tiered/backup"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// groupsAtOnce limits the groups in one request to the coordinator, so that the backup does not
	// delay client requests.
	groupsAtOnce = 32
)

// shards returns the groups that this broker coordinates, by partition of __consumer_offsets. A
// partition that cannot be read completely is omitted, and the error gives the reason.
func (b Broker) shards(ctx context.Context, image *metadata.Image, topics map[string]backup.ID, now time.Time) ([]backup.Shard, error) {
	offsets := image.Topic(ident.OffsetsTopic)
	if offsets == nil {
		return nil, nil
	}
	var shards []backup.Shard
	var shareGroups [][]string // ids of the share groups, parallel to shards
	var lacks error
	for i, p := range offsets.Partitions {
		if p.Leader != b.ID {
			continue
		}
		l, leads := b.ledLog(offsets.ID, int32(i))
		if !leads {
			lacks = fmt.Errorf("the groups of %s-%d cannot be read: this broker does not serve its log", ident.OffsetsTopic, i)
			continue
		}
		shard := backup.Shard{Partition: int32(i), LeaderEpoch: l.LeaderEpoch, At: now, End: l.End, Lineage: l.Lineage}
		shared, err := b.readShard(ctx, &shard, topics)
		if err != nil {
			lacks = fmt.Errorf("the groups of %s-%d cannot be read: %w", ident.OffsetsTopic, i, err)
			continue
		}
		shards = append(shards, shard)
		shareGroups = append(shareGroups, shared)
	}
	// Read the share groups last, because reading their offsets may have to wait for another
	// broker.
	for i, ids := range shareGroups {
		for _, id := range ids {
			g, err := b.shareGroup(ctx, id, topics)
			if err != nil {
				lacks = fmt.Errorf("the offsets of share group %q cannot be read: %w", id, err)
				g = backup.Group{ID: id, Share: true, Unread: true}
			}
			if len(g.Offsets) > 0 || g.Unread {
				shards[i].Groups = append(shards[i].Groups, g)
			}
		}
		sortGroups(shards[i].Groups)
	}
	// Deleting a topic also deletes its committed offsets. If that happened during the reads above,
	// the new backup would list the topic without its offsets. Return an error instead, so that the
	// offsets of the previous backup are kept.
	after := b.GroupsImage()
	for name, id := range topics {
		if after.TopicByID(metadata.UUID(id)) == nil {
			return nil, fmt.Errorf("topic %s was deleted while the offsets of groups were read", name)
		}
	}
	return shards, lacks
}

// sortGroups sorts groups and their offsets, so that unchanged offsets give identical content, and
// no new backup version is stored.
func sortGroups(groups []backup.Group) {
	slices.SortFunc(groups, func(a, b backup.Group) int { return cmp.Compare(a.ID, b.ID) })
	for _, g := range groups {
		slices.SortFunc(g.Offsets, func(a, b backup.Offset) int {
			return cmp.Or(slices.Compare(a.Topic[:], b.Topic[:]), cmp.Compare(a.Partition, b.Partition))
		})
	}
}

// readShard adds the consumer groups of one partition of __consumer_offsets to shard, and returns
// the ids of that partition's share groups.
func (b Broker) readShard(ctx context.Context, shard *backup.Shard, topics map[string]backup.ID) (shareGroups []string, err error) {
	listed, err := request.Await(ctx, func(done func([]kmsg.ListGroupsResponseGroup, error)) {
		b.Groups.ListPartition(shard.Partition, done)
	})
	if err != nil {
		return nil, err
	}
	var committing []string
	for _, g := range listed {
		if g.GroupType == group.Share.String() {
			shareGroups = append(shareGroups, g.Group)
		} else {
			committing = append(committing, g.Group)
		}
	}
	for ids := range slices.Chunk(committing, groupsAtOnce) {
		groups, err := b.committed(ctx, ids, topics)
		if err != nil {
			return nil, err
		}
		shard.Groups = append(shard.Groups, groups...)
	}
	return shareGroups, nil
}

func (b Broker) committed(ctx context.Context, ids []string, topics map[string]backup.ID) ([]backup.Group, error) {
	req := kmsg.NewPtrOffsetFetchRequest()
	for _, id := range ids {
		wanted := kmsg.NewOffsetFetchRequestGroup()
		wanted.Group = id
		req.Groups = append(req.Groups, wanted)
	}
	resp, err := request.Await(ctx, func(done func(*kmsg.OffsetFetchResponse, error)) {
		b.Groups.OffsetFetch(group.Caller{Version: 9}, req, func(resp *kmsg.OffsetFetchResponse) { done(resp, nil) })
	})
	if err != nil {
		return nil, err
	}
	var groups []backup.Group
	for _, answer := range resp.Groups {
		if answer.ErrorCode != 0 && answer.ErrorCode != kerr.GroupIDNotFound.Code {
			return nil, kerr.ErrorForCode(answer.ErrorCode)
		}
		offsets := offsetsIn(answer, topics)
		if len(offsets) > 0 {
			groups = append(groups, backup.Group{ID: answer.Group, Offsets: offsets})
		}
	}
	return groups, nil
}

func offsetsIn(answer kmsg.OffsetFetchResponseGroup, topics map[string]backup.ID) []backup.Offset {
	var offsets []backup.Offset
	for _, t := range answer.Topics {
		id, isTiered := topics[t.Topic]
		for _, p := range t.Partitions {
			if !isTiered || p.Offset < 0 {
				continue
			}
			offset := backup.Offset{Topic: id, Partition: p.Partition, Offset: p.Offset}
			if p.Metadata != nil {
				offset.Metadata = []byte(*p.Metadata)
			}
			offsets = append(offsets, offset)
		}
	}
	return offsets
}

func (b Broker) shareGroup(ctx context.Context, id string, topics map[string]backup.ID) (backup.Group, error) {
	g := backup.Group{ID: id, Share: true}
	req := &kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: id}}}
	resp, err := request.Await(ctx, func(done func(kmsg.Response, error)) {
		b.Groups.Describe(group.Share, id, req, func(resp kmsg.Response, refusal *kerr.Error) {
			if refusal != nil {
				done(nil, refusal)
				return
			}
			done(resp, nil)
		})
	})
	if err != nil {
		return g, err
	}
	for _, t := range resp.(*kmsg.DescribeShareGroupOffsetsResponse).Groups[0].Topics {
		if topics[t.Topic] != backup.ID(t.TopicID) {
			continue
		}
		for _, p := range t.Partitions {
			key := sharestate.Key{Group: id, TopicID: t.TopicID, Partition: p.Partition}
			state := b.ShareState(ctx, sharestate.Event{Op: sharestate.Summarize, Key: key})
			if state.Err != nil {
				return g, state.Err
			}
			if state.StartOffset >= 0 {
				g.Offsets = append(g.Offsets, backup.Offset{Topic: backup.ID(t.TopicID), Partition: p.Partition, Offset: state.StartOffset})
			}
		}
	}
	return g, nil
}
