package broker

import (
	"context"

	"gregor/internal/broker/response"
	"gregor/internal/metadata"
	"gregor/internal/network/server"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// OffsetFetch: versions 0-10 (KIP-447 require stable in 7, KIP-709 several groups in 8, KIP-848
// member epochs in 9, KIP-516 topic ids in 10). The coordinator checks the member epoch only for
// streams groups and KIP-848 consumer groups.
func (b *Broker) offsetFetch(_ context.Context, r *server.Request) {
	req := r.Body.(*kmsg.OffsetFetchRequest)
	switch {
	case r.Version == 0:
		r.Reply(b.fetchFromZooKeeper(r, req))
	case r.Version < 8:
		b.offsetFetchOne(r, req)
	case r.Version < 10:
		b.groups.OffsetFetch(groupCaller(r), req, outsideLoopIfLarge(b, r, func(resp *kmsg.OffsetFetchResponse) { r.Reply(resp) }))
	default:
		b.offsetFetchByID(r, req)
	}
}

// offsetFetchOne handles OffsetFetch before version 8, in which a request names only one group.
func (b *Broker) offsetFetchOne(r *server.Request, req *kmsg.OffsetFetchRequest) {
	g := kmsg.NewOffsetFetchRequestGroup()
	g.Group = req.Group
	if req.Topics != nil {
		g.Topics = make([]kmsg.OffsetFetchRequestGroupTopic, len(req.Topics))
		for i, t := range req.Topics {
			g.Topics[i].Topic, g.Topics[i].Partitions = t.Topic, t.Partitions
		}
	}
	forwarded := kmsg.NewPtrOffsetFetchRequest()
	forwarded.RequireStable = req.RequireStable && r.Version >= 7
	forwarded.Groups = append(forwarded.Groups, g)
	b.groups.OffsetFetch(groupCaller(r), forwarded, outsideLoopIfLarge(b, r, func(answer *kmsg.OffsetFetchResponse) {
		got := &answer.Groups[0]
		resp := kmsg.NewPtrOffsetFetchResponse()
		resp.ErrorCode = got.ErrorCode
		if got.ErrorCode != 0 && r.Version < 2 {
			// These versions have no error code for the group, so every partition gets the error.
			got.Topics = response.FailedOffsets(g.Topics, got.ErrorCode)
		}
		for i := range got.Topics {
			t := kmsg.NewOffsetFetchResponseTopic()
			t.Topic = got.Topics[i].Topic
			for _, p := range got.Topics[i].Partitions {
				t.Partitions = append(t.Partitions, kmsg.OffsetFetchResponseTopicPartition{
					Partition: p.Partition, Offset: p.Offset, LeaderEpoch: p.LeaderEpoch, Metadata: p.Metadata, ErrorCode: p.ErrorCode,
				})
			}
			resp.Topics = append(resp.Topics, t)
		}
		r.Reply(resp)
	}))
}

// offsetFetchByID handles the OffsetFetch versions that identify topics by id. The coordinator
// works with names, so it converts the ids to names in the request, and back in the response.
func (b *Broker) offsetFetchByID(r *server.Request, req *kmsg.OffsetFetchRequest) {
	image := b.image()
	unknown := make([][]kmsg.OffsetFetchRequestGroupTopic, len(req.Groups))
	for i := range req.Groups {
		g := &req.Groups[i]
		if g.Topics == nil {
			continue
		}
		known := make([]kmsg.OffsetFetchRequestGroupTopic, 0, len(g.Topics))
		for _, t := range g.Topics {
			if found, _ := b.groupTopic(image, true, t.Topic, t.TopicID); found != nil {
				t.Topic = found.Name
				known = append(known, t)
			} else {
				unknown[i] = append(unknown[i], t)
			}
		}
		g.Topics = known
	}
	b.groups.OffsetFetch(groupCaller(r), req, outsideLoopIfLarge(b, r, func(resp *kmsg.OffsetFetchResponse) {
		for i := range resp.Groups {
			g := &resp.Groups[i]
			if g.ErrorCode != 0 {
				continue
			}
			if req.Groups[i].Topics == nil {
				g.Topics = withIDs(image, g.Topics)
			}
			g.Topics = append(g.Topics, response.FailedOffsets(unknown[i], kerr.UnknownTopicID.Code)...)
		}
		r.Reply(resp)
	}))
}

// withIDs fills in the topic ids of an OffsetFetch response of version 10 or later. It omits
// deleted topics, because these versions identify a topic only by its id.
func withIDs(image *metadata.Image, topics []kmsg.OffsetFetchResponseGroupTopic) []kmsg.OffsetFetchResponseGroupTopic {
	out := topics[:0]
	for _, t := range topics {
		if found := image.Topic(t.Topic); found != nil {
			t.TopicID = found.ID
			out = append(out, t)
		}
	}
	return out
}
