package broker

import (
	"context"
	"time"

	"gregor/internal/broker/response"
	"gregor/internal/coordinator/share"
	"gregor/internal/coordinator/share/flight"
	"gregor/internal/network/server"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ShareFetch: versions 1-2 (KIP-932). Version 2 adds a strict limit on the number of records
// (KIP-1206), and the renewal of locks (KIP-1222).
//
// A request acknowledges previously fetched records, and acquires new records. The shareFetch
// handler stores the acknowledgements concurrently with its read of the log.
func (b *Broker) shareFetch(ctx context.Context, r *server.Request) {
	req := r.Body.(*kmsg.ShareFetchRequest)
	if !validShareFetch(req) {
		r.Reply(response.WithCode(req.ResponseKind(), kerr.InvalidRequest))
		return
	}
	s, err := b.beginShareCall(r, req.MemberID, req.ShareSessionEpoch, req.IsRenewAck)
	if err != nil {
		r.Reply(response.WithCode(req.ResponseKind(), err))
		return
	}
	named := s.update(req)
	if req.ShareSessionEpoch != share.OpenEpoch {
		named = nil // only the first response of a session lists unchanged partitions
	}
	fetch := share.Fetch{
		MinBytes: int(min(req.MinBytes, req.MaxBytes)), MaxBytes: int(min(req.MaxBytes, b.fetchMaxBytes.Load())),
		MaxRecords: int64(req.MaxRecords), BatchSize: int64(req.BatchSize),
		Exact: req.ShareAcquireMode == 1, Check: s.check, Access: s.access(),
	}
	lockMs := b.shares.LockMs(*req.GroupID)
	polling, stop := context.WithTimeout(ctx, time.Duration(req.MaxWaitMillis)*time.Millisecond)
	r.Park()
	r.OnEnd(nil, stop)
	b.answerOnWorker(r, func() kmsg.Response {
		defer stop()
		var fetched []share.Fetched
		if fetch.MaxRecords > 0 && fetch.MaxBytes > 0 {
			fetched = s.session.Fetch(polling, fetch)
		}
		s.confirm(ctx)
		resp := s.fetchResponse(named, fetched)
		resp.AcquisitionLockTimeoutMillis, resp.ThrottleMillis, r.MayBlock = lockMs, b.countShared(r, fetched), true
		return resp
	})
}

// validShareFetch reports whether a request is valid. A request that opens a session must not
// acknowledge records, and a request that renews locks must not also fetch.
func validShareFetch(req *kmsg.ShareFetchRequest) bool {
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			if req.ShareSessionEpoch == share.OpenEpoch && len(p.AcknowledgementBatches) > 0 {
				return false
			}
		}
	}
	return !req.IsRenewAck || req.MaxBytes|req.MinBytes|req.MaxRecords|req.MaxWaitMillis == 0
}

// update applies the acknowledgements of a request and its changes to the session. It returns the
// partitions that the request names.
func (s *shareCall) update(req *kmsg.ShareFetchRequest) (named []ident.TopicIDPartition) {
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			tp := ident.TopicIDPartition{TopicID: t.TopicID, Partition: p.Partition}
			named = append(named, tp)
			if len(p.AcknowledgementBatches) > 0 {
				s.collect(tp, response.AnswerAll(p.AcknowledgementBatches,
					func(a *kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch) flight.Ack {
						return flight.Ack{First: a.FirstOffset, Last: a.LastOffset, Types: a.AcknowledgeTypes}
					}))
			}
		}
	}
	s.acknowledge()
	var forgotten []ident.TopicIDPartition
	for _, t := range req.ForgottenTopicsData {
		for _, p := range t.Partitions {
			forgotten = append(forgotten, ident.TopicIDPartition{TopicID: t.TopicID, Partition: p})
		}
	}
	s.session.Update(named, forgotten)
	if req.ShareSessionEpoch == share.CloseEpoch {
		s.session.Close()
	}
	return named
}

func (s *shareCall) fetchResponse(named []ident.TopicIDPartition, fetched []share.Fetched) *kmsg.ShareFetchResponse {
	resp := kmsg.NewPtrShareFetchResponse()
	topicAt, partitionAt := map[[16]byte]int{}, map[ident.TopicIDPartition]int{}
	entry := func(tp ident.TopicIDPartition) *kmsg.ShareFetchResponseTopicPartition {
		if _, ok := topicAt[tp.TopicID]; !ok {
			topicAt[tp.TopicID], resp.Topics = len(resp.Topics), append(resp.Topics, kmsg.ShareFetchResponseTopic{TopicID: tp.TopicID})
		}
		t := &resp.Topics[topicAt[tp.TopicID]]
		if _, ok := partitionAt[tp]; !ok {
			partitionAt[tp], t.Partitions =
				len(t.Partitions), append(t.Partitions, kmsg.ShareFetchResponseTopicPartition{Partition: tp.Partition, Records: []byte{}})
		}
		return &t.Partitions[partitionAt[tp]]
	}
	for _, tp := range named {
		entry(tp)
	}
	for _, receipt := range s.receipts {
		p := entry(receipt.TopicIDPartition)
		p.AcknowledgeErrorCode, p.AcknowledgeErrorMessage = errorOf(receipt.Err)
		p.CurrentLeader.LeaderID, p.CurrentLeader.LeaderEpoch = s.leaderAfter(p.AcknowledgeErrorCode, receipt.TopicIDPartition)
	}
	for _, f := range fetched {
		p := entry(f.TopicIDPartition)
		p.ErrorCode, p.ErrorMessage = errorOf(f.Err)
		if f.Err != nil {
			p.CurrentLeader.LeaderID, p.CurrentLeader.LeaderEpoch = s.leaderAfter(p.ErrorCode, f.TopicIDPartition)
			continue
		}
		p.Records, p.AcquiredRecords =
			f.Records, response.AnswerAll(f.Ranges, func(r *flight.Range) kmsg.ShareFetchResponseTopicPartitionAcquiredRecord {
				return kmsg.ShareFetchResponseTopicPartitionAcquiredRecord{
					FirstOffset: r.First, LastOffset: r.Last, DeliveryCount: r.Deliveries,
				}
			})
	}
	for _, n := range s.leaders.nodes {
		resp.NodeEndpoints = append(resp.NodeEndpoints, kmsg.ShareFetchResponseNodeEndpoint{
			NodeID: n.id, Host: n.host, Port: n.port, Rack: n.rack,
		})
	}
	return resp
}
