package broker

import (
	"context"
	"math"

	"gregor/internal/metadata"
	"gregor/internal/network/server"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Mirrors answers the questions of gregor mirror, which are a tagged field of DescribeCluster.
type Mirrors interface {
	// Needs returns the operation on the cluster that a question requires. isAsked is false if the
	// tags have no question.
	Needs(question *kmsg.Tags) (op kmsg.ACLOperation, isAsked bool)
	// Answer may block until ctx ends.
	Answer(ctx context.Context, question, answer *kmsg.Tags)
}

// answerAboutMirrors replies with resp and the answer to a question about mirrors. It returns false
// if the request has no such question.
func (b *Broker) answerAboutMirrors(ctx context.Context, r *server.Request, resp *kmsg.DescribeClusterResponse) bool {
	if b.mirrors == nil {
		return false
	}
	question := &r.Body.(*kmsg.DescribeClusterRequest).UnknownTags
	op, isAsked := b.mirrors.Needs(question)
	if !isAsked {
		return false
	}
	if !b.caller(r).MayCluster(op) {
		resp.ErrorCode = kerr.ClusterAuthorizationFailed.Code
		r.Reply(resp)
		return true
	}
	started := b.server.Start(func() {
		b.mirrors.Answer(ctx, question, &resp.UnknownTags)
		r.Reply(resp)
	})
	if !started {
		resp.ErrorCode = kerr.BrokerNotAvailable.Code
		r.Reply(resp)
	}
	return true
}

// followingSince returns since when the topics of a mirror's OffsetCommit have followed their
// source. It returns false if one of them has stopped, so that the commit is late.
func followingSince(image *metadata.Image, mirror string, topics []kmsg.OffsetCommitRequestTopic) (sinceMs int64, follow bool) {
	sinceMs = math.MaxInt64
	for _, t := range topics {
		m := image.Mirrored(t.Topic)
		if !m.Follows() || m.Mirror != mirror {
			return 0, false
		}
		sinceMs = min(sinceMs, m.SinceMs)
	}
	return max(sinceMs, 1), true
}
