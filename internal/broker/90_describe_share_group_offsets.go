package broker

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/authorize"
	"gregor/internal/coordinator/group"
	"gregor/internal/coordinator/share"
	"gregor/internal/coordinator/sharestate"
	"gregor/internal/network/server"
)

type (
	shareOffsetsTopic     = kmsg.DescribeShareGroupOffsetsResponseGroupTopic
	shareOffsetsPartition = kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition
)

// DescribeShareGroupOffsets: versions 0-1 (KIP-932; KIP-1226 lag in 1).
func (b *Broker) describeShareGroupOffsets(_ context.Context, r *server.Request) {
	req, c := r.Body.(*kmsg.DescribeShareGroupOffsetsRequest), b.caller(r)
	b.answerOnWorker(r, func() kmsg.Response {
		resp, seen := kmsg.NewPtrDescribeShareGroupOffsetsResponse(), map[string]bool{}
		for _, g := range req.Groups {
			if !seen[g.GroupID] {
				resp.Groups, seen[g.GroupID] = append(resp.Groups, b.shareOffsets(c, g)), true
			}
		}
		return resp
	})
}

func (b *Broker) shareOffsets(c caller, asked kmsg.DescribeShareGroupOffsetsRequestGroup) kmsg.DescribeShareGroupOffsetsResponseGroup {
	one := &kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{asked}}
	resp, err := describeGroup[*kmsg.DescribeShareGroupOffsetsResponse](b, c, group.Share, asked.GroupID, one)
	if err != nil {
		return kmsg.DescribeShareGroupOffsetsResponseGroup{GroupID: asked.GroupID, ErrorCode: err.Code}
	}
	g := resp.Groups[0]
	g.Topics = slices.DeleteFunc(g.Topics, func(t shareOffsetsTopic) bool {
		return asked.Topics != nil || !c.Sees(toDescribe, topics, t.Topic)
	})
	for _, t := range asked.Topics {
		rt, blank := shareOffsetsTopic{Topic: t.Topic}, shareOffsetsPartition{StartOffset: -1, Lag: -1}
		if !c.May(toDescribe, topics, t.Topic) {
			blank.ErrorCode, blank.ErrorMessage = topicDenied, new(authorize.Denial(kerr.TopicAuthorizationFailed))
		} else if topic := b.image().Topic(t.Topic); topic != nil {
			rt.TopicID = topic.ID
		}
		for _, blank.Partition = range t.Partitions {
			rt.Partitions = append(rt.Partitions, blank)
		}
		g.Topics = append(g.Topics, rt)
	}
	for _, t := range g.Topics {
		b.inParallel(len(t.Partitions), func(ctx context.Context, i int) {
			if p := &t.Partitions[i]; share.Exists(b.image(), t.TopicID, p.Partition) {
				b.readShareOffset(ctx, sharestate.Key{Group: g.GroupID, TopicID: t.TopicID, Partition: p.Partition}, t.Topic, p)
			}
		})
	}
	return g
}

// readShareOffset fills in the start offset and the lag of p. The start offset comes from the share
// coordinator. The lag also needs the end offset from the partition's leader, and is -1 if the
// leader does not answer.
func (b *Broker) readShareOffset(ctx context.Context, key sharestate.Key, topic string, p *shareOffsetsPartition) {
	p.StartOffset, p.Lag = -1, -1
	s := b.shares.State(ctx, sharestate.Event{Op: sharestate.Summarize, Key: key})
	p.ErrorCode, p.ErrorMessage = s.Fields()
	if s.Err != nil || s.StartOffset < 0 {
		return
	}
	p.StartOffset, p.LeaderEpoch = s.StartOffset, s.LeaderEpoch
	if end, err := b.shares.EndOffset(ctx, topic, key.Partition); err == nil && s.Completed >= 0 {
		p.Lag = max(end-s.StartOffset-int64(s.Completed), 0)
	}
}
