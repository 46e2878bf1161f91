package broker

import (
	"context"
	"slices"

	"gregor/internal/metadata"
	"gregor/internal/network/server"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// OffsetCommit: versions 0-10 (KIP-211 retention, KIP-320 leader epochs, KIP-345 static members,
// KIP-848 from 9, KIP-516 topic ids in 10).
//
// The handler fails unknown partitions itself, and passes the remaining partitions to the group
// coordinator. If all partitions are unknown, the group is not checked, as in Kafka.
func (b *Broker) offsetCommit(_ context.Context, r *server.Request) {
	req := r.Body.(*kmsg.OffsetCommitRequest)
	image := b.image()
	resp := kmsg.NewPtrOffsetCommitResponse()
	// As in Kafka, the response omits topics without partitions.
	req.Topics = slices.DeleteFunc(req.Topics, func(t kmsg.OffsetCommitRequestTopic) bool { return len(t.Partitions) == 0 })
	resp.Topics = make([]kmsg.OffsetCommitResponseTopic, len(req.Topics))
	var known []kmsg.OffsetCommitRequestTopic
	// The coordinator gets only the partitions that exist. unanswered points to their entries in
	// the response, in the same order.
	var unanswered []*kmsg.OffsetCommitResponseTopicPartition
	for i := range req.Topics {
		topic, rt := &req.Topics[i], &resp.Topics[i]
		rt.Topic, rt.TopicID = topic.Topic, topic.TopicID
		rt.Partitions = make([]kmsg.OffsetCommitResponseTopicPartition, len(topic.Partitions))
		t, missing := b.groupTopic(image, r.Version >= 10, topic.Topic, topic.TopicID)
		forwarded := kmsg.NewOffsetCommitRequestTopic()
		if t != nil {
			forwarded.Topic, forwarded.TopicID = t.Name, t.ID
		}
		for j := range topic.Partitions {
			p, rp := &topic.Partitions[j], &rt.Partitions[j]
			rp.Partition = p.Partition
			switch {
			case t == nil:
				rp.ErrorCode = missing.Code
			case p.Partition < 0 || int(p.Partition) >= len(t.Partitions):
				rp.ErrorCode = kerr.UnknownTopicOrPartition.Code
			default:
				forwarded.Partitions = append(forwarded.Partitions, *p)
				unanswered = append(unanswered, rp)
			}
		}
		if len(forwarded.Partitions) > 0 {
			known = append(known, forwarded)
		}
	}
	if len(known) == 0 {
		r.Reply(resp)
		return
	}
	req.Topics = known
	reply := func(answer *kmsg.OffsetCommitResponse) {
		for i := range answer.Topics {
			for j := range answer.Topics[i].Partitions {
				unanswered[0].ErrorCode = answer.Topics[i].Partitions[j].ErrorCode
				unanswered = unanswered[1:]
			}
		}
		r.Reply(resp)
	}
	if r.Version == 0 {
		reply(b.commitToZooKeeper(r, req))
		return
	}
	from := groupCaller(r)
	if mirror := metadata.MirrorIn(&req.UnknownTags); mirror != "" {
		var follow bool
		from.Mirror = mirror
		from.MirroredSinceMs, follow = followingSince(image, mirror, known)
		if !follow {
			for _, p := range unanswered {
				p.ErrorCode = kerr.PolicyViolation.Code
			}
			r.Reply(resp)
			return
		}
	}
	b.groups.OffsetCommit(from, req, reply)
}

// groupTopic looks up a topic that a group request names by id or by name. It returns an error if
// the topic is unknown.
func (b *Broker) groupTopic(image *metadata.Image, byID bool, name string, id [16]byte) (*metadata.Topic, *kerr.Error) {
	if byID {
		// The ACLs were checked against name, which the topic id resolved to at that time ("" if
		// unknown). Since then the topic may have been created, or restored from the trash under
		// another name. Its ACLs are then unchecked, so return UNKNOWN_TOPIC_ID and let the client
		// retry.
		if t := image.TopicByID(id); t != nil && (b.authorizer == nil || t.Name == name) {
			return t, nil
		}
		return nil, kerr.UnknownTopicID
	}
	if t := image.Topic(name); t != nil {
		return t, nil
	}
	return nil, kerr.UnknownTopicOrPartition
}
