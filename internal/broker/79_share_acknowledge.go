package broker

import (
	"context"

	"gregor/internal/broker/response"
	"gregor/internal/coordinator/share"
	"gregor/internal/coordinator/share/flight"
	"gregor/internal/network/server"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ShareAcknowledge: versions 1-2 (KIP-932; KIP-1222 renewal of locks in 2).
func (b *Broker) shareAcknowledge(ctx context.Context, r *server.Request) {
	req := r.Body.(*kmsg.ShareAcknowledgeRequest)
	if req.ShareSessionEpoch == share.OpenEpoch {
		r.Reply(response.WithCode(req.ResponseKind(), kerr.InvalidShareSessionEpoch))
		return
	}
	s, err := b.beginShareCall(r, req.MemberID, req.ShareSessionEpoch, req.IsRenewAck)
	if err != nil {
		r.Reply(response.WithCode(req.ResponseKind(), err))
		return
	}
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			s.collect(ident.TopicIDPartition{TopicID: t.TopicID, Partition: p.Partition},
				response.AnswerAll(p.AcknowledgementBatches,
					func(a *kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch) flight.Ack {
						return flight.Ack{First: a.FirstOffset, Last: a.LastOffset, Types: a.AcknowledgeTypes}
					}))
		}
	}
	s.acknowledge()
	if req.ShareSessionEpoch == share.CloseEpoch {
		s.session.Close()
	}
	b.answerOnWorker(r, func() kmsg.Response {
		s.confirm(ctx)
		return s.acknowledgeResponse(b.shares.LockMs(*req.GroupID))
	})
}

func (s *shareCall) acknowledgeResponse(lockMs int32) kmsg.Response {
	resp := &kmsg.ShareAcknowledgeResponse{AcquisitionLockTimeoutMillis: lockMs}
	for i, receipt := range s.receipts {
		if i == 0 || s.receipts[i-1].TopicID != receipt.TopicID {
			resp.Topics = append(resp.Topics, kmsg.ShareAcknowledgeResponseTopic{TopicID: receipt.TopicID})
		}
		t, p := &resp.Topics[len(resp.Topics)-1], kmsg.ShareAcknowledgeResponseTopicPartition{Partition: receipt.Partition}
		p.ErrorCode, p.ErrorMessage = errorOf(receipt.Err)
		p.CurrentLeader.LeaderID, p.CurrentLeader.LeaderEpoch = s.leaderAfter(p.ErrorCode, receipt.TopicIDPartition)
		t.Partitions = append(t.Partitions, p)
	}
	for _, n := range s.leaders.nodes {
		resp.NodeEndpoints = append(resp.NodeEndpoints, kmsg.ShareAcknowledgeResponseNodeEndpoint{
			NodeID: n.id, Host: n.host, Port: n.port, Rack: n.rack,
		})
	}
	return resp
}
