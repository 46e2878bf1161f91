package broker

import (
	"context"
	"math"

	"gregor/internal/auth/audit"
	"gregor/internal/base/selection"
	"gregor/internal/metadata"
	"gregor/internal/network/server"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Mirrors answers the questions of gregor mirror, which are a tagged field of DescribeCluster.
type Mirrors interface {
	// Needs returns the operation on the cluster that a question requires. isAsked is false if the
	// tags have no question.
	Needs(question *kmsg.Tags) (op kmsg.ACLOperation, isAsked bool)
	// Audited returns what the audit log records of a permitted question, or nil.
	Audited(question *kmsg.Tags) *audit.Resource
	// Answer may block until ctx ends. It tells no offset of a topic that the sender may not
	// describe.
	Answer(ctx context.Context, question, answer *kmsg.Tags, mayDescribe func(topic string) bool)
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
	client := b.caller(r)
	if !client.MayCluster(op) {
		resp.ErrorCode = kerr.ClusterAuthorizationFailed.Code
		r.Reply(resp)
		return true
	}
	// The commands of gregor mirror need all offsets. Their user has Alter on the cluster, and so
	// could grant itself any permission.
	mayAlter := client.SeesCluster(toAlter)
	mayDescribe := func(topic string) bool {
		return mayAlter || client.Sees(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, topic)
	}
	started := b.server.Start(func() {
		b.auditQuestion(client, question)
		b.mirrors.Answer(ctx, question, &resp.UnknownTags, mayDescribe)
		r.Reply(resp)
	})
	if !started {
		resp.ErrorCode = kerr.BrokerNotAvailable.Code
		r.Reply(resp)
	}
	return true
}

// auditQuestion records a question before the broker acts on it, so that a sender who does not wait
// for the answer leaves a trace too. It blocks.
func (b *Broker) auditQuestion(client caller, question *kmsg.Tags) {
	if b.audit == nil {
		return
	}
	resource := b.mirrors.Audited(question)
	if resource == nil {
		return
	}
	event := audit.Event{Client: b.auditClient(client), Request: "Mirror", Resources: []audit.Resource{*resource}}
	if receipt := b.audit.Change(event, false); receipt != nil {
		receipt.Wait()
	}
}

// expectedFromMirrors returns the names that a mirror would copy if its source had them. A topic
// that was created for a client under such a name would keep the source's topic away for good.
func expectedFromMirrors(image *metadata.Image, names []string) map[string]bool {
	expected := map[string]bool{}
	settings := image.Config(metadata.BrokerConfig, "")
	for _, name := range metadata.MirrorNames(settings) {
		m := metadata.Mirror{Name: name}
		topics, err := selection.Parse(settings[m.Key("topics")])
		if err != nil || metadata.MirrorState(settings[m.Key("state")]) == metadata.MirrorEnded {
			continue
		}
		for _, topic := range names {
			if !ident.IsInternal(topic) && topics.Matches(topic) {
				expected[topic] = true
			}
		}
	}
	return expected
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
