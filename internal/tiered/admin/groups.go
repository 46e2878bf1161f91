package admin

import (
	"context"
	"errors"
	"slices"

	"gregor/internal/metadata"
	"gregor/internal/protocol/request"
	"gregor/internal/tiered"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ErrGroupActive reports that the offsets of a group cannot be set, because the group has members.
var ErrGroupActive = errors.New("it has members")

// GroupOffset is the offset at which a group resumes reading a partition.
type GroupOffset struct {
	Partition tiered.Partition
	Offset    int64
	Metadata  string
}

// SetOffsets commits offsets for a consumer group, or sets the start offsets of a share group. The
// offsets of each topic must be adjacent in the slice.
func (c Client) SetOffsets(ctx context.Context, group string, share bool, offsets []GroupOffset) error {
	return c.atCoordinator(ctx, group, func(coordinator int32) error {
		if share {
			return c.alterShareOffsets(ctx, coordinator, group, offsets)
		}
		return c.commit(ctx, coordinator, "", group, offsets)
	})
}

// MirrorOffsets is like SetOffsets for a consumer group, but commits in the name of a mirror. The
// error is also ErrGroupActive if a client has committed an offset of the group.
func (c Client) MirrorOffsets(ctx context.Context, mirror, group string, offsets []GroupOffset) error {
	return c.atCoordinator(ctx, group, func(coordinator int32) error { return c.commit(ctx, coordinator, mirror, group, offsets) })
}

// Coordinator returns the broker that coordinates a group.
func (c Client) Coordinator(ctx context.Context, group string) (id int32, err error) {
	err = c.atCoordinator(ctx, group, func(coordinator int32) error {
		id = coordinator
		return nil
	})
	return id, err
}

// atCoordinator calls do with the coordinator of a group, until it has no transient error.
func (c Client) atCoordinator(ctx context.Context, group string, do func(coordinator int32) error) error {
	err := request.Retry(ctx, RetryTimeout, func() error {
		coordinator, err := c.findCoordinator(ctx, group)
		if err != nil {
			return err
		}
		return do(coordinator)
	})
	for _, active := range []error{
		kerr.UnknownMemberID, kerr.IllegalGeneration, kerr.RebalanceInProgress, kerr.NonEmptyGroup, kerr.StaleMemberEpoch,
	} {
		if errors.Is(err, active) {
			return ErrGroupActive
		}
	}
	return err
}

func (c Client) findCoordinator(ctx context.Context, group string) (int32, error) {
	req := kmsg.NewPtrFindCoordinatorRequest()
	req.CoordinatorKey = group
	req.CoordinatorKeys = []string{group}
	resp, err := req.RequestWith(ctx, c.To(AnyBroker))
	if err != nil {
		return 0, err
	}
	if len(resp.Coordinators) == 1 {
		found := resp.Coordinators[0]
		return found.NodeID, answer(found.ErrorCode, found.ErrorMessage, "Read on the group")
	}
	return resp.NodeID, answer(resp.ErrorCode, resp.ErrorMessage, "Read on the group")
}

func (c Client) commit(ctx context.Context, coordinator int32, mirror, group string, offsets []GroupOffset) error {
	req := kmsg.NewPtrOffsetCommitRequest()
	if mirror != "" {
		metadata.SetMirror(&req.UnknownTags, mirror)
	}
	req.Group = group
	req.Generation = -1
	for i, o := range offsets {
		if i == 0 || offsets[i-1].Partition.Topic != o.Partition.Topic {
			req.Topics = append(req.Topics, kmsg.OffsetCommitRequestTopic{Topic: o.Partition.Topic, TopicID: o.Partition.TopicID})
		}
		// The commit has no leader epoch, because the old epoch may belong to records that were not
		// restored.
		p := kmsg.NewOffsetCommitRequestTopicPartition()
		p.Partition = o.Partition.Index
		p.Offset = o.Offset
		p.Metadata = &o.Metadata
		topic := &req.Topics[len(req.Topics)-1]
		topic.Partitions = append(topic.Partitions, p)
	}
	resp, err := req.RequestWith(ctx, c.To(coordinator))
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode != 0 {
				return answer(p.ErrorCode, nil, "Read on the group and on its topics")
			}
		}
	}
	return nil
}

func (c Client) alterShareOffsets(ctx context.Context, coordinator int32, group string, offsets []GroupOffset) error {
	req := kmsg.NewPtrAlterShareGroupOffsetsRequest()
	req.GroupID = group
	for i, o := range offsets {
		if i == 0 || offsets[i-1].Partition.Topic != o.Partition.Topic {
			req.Topics = append(req.Topics, kmsg.AlterShareGroupOffsetsRequestTopic{Topic: o.Partition.Topic})
		}
		topic := &req.Topics[len(req.Topics)-1]
		topic.Partitions = append(topic.Partitions, kmsg.AlterShareGroupOffsetsRequestTopicPartition{
			Partition: o.Partition.Index, StartOffset: o.Offset,
		})
	}
	resp, err := req.RequestWith(ctx, c.To(coordinator))
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode != 0 {
				return answer(p.ErrorCode, p.ErrorMessage, "Read on the group and on its topics")
			}
		}
	}
	return answer(resp.ErrorCode, resp.ErrorMessage, "Read on the group and on its topics")
}

// GroupSettings returns the settings that are set explicitly for a group, without defaults.
func (c Client) GroupSettings(ctx context.Context, group string) (settings map[string]string, err error) {
	req := request.NewDescribeConfigs(kmsg.ConfigResourceTypeGroupConfig, []string{group})
	isInherited := func(s request.Config) bool { return s.Source != kmsg.ConfigSourceGroupConfig }
	err = request.Retry(ctx, RetryTimeout, func() error {
		configs, err := request.DescribeConfigs(ctx, c.To(AnyBroker), req, request.Answer)
		settings, _ = settingsOf(slices.DeleteFunc(configs, isInherited))
		return ExplainDenial(err, "DescribeConfigs on the group")
	})
	return settings, err
}

// AlterGroup sets the given configs of a group, and leaves its other configs unchanged.
func (c Client) AlterGroup(ctx context.Context, group string, set map[string]string) error {
	return c.alter(ctx, alteration(kmsg.ConfigResourceTypeGroupConfig, group, set), "the group")
}

// ValidateGroup asks whether AlterGroup would succeed.
func (c Client) ValidateGroup(ctx context.Context, group string, set map[string]string) error {
	req := alteration(kmsg.ConfigResourceTypeGroupConfig, group, set)
	req.ValidateOnly = true
	return c.alter(ctx, req, "the group")
}
