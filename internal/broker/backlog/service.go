// Package backlog answers the questions of package lag about the partitions that this broker leads.
package backlog

import (
	"context"
	"path/filepath"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/response"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/lag"
	"gregor/internal/protocol/request"
	"gregor/internal/storage/replica"
)

// patience is how long an answer waits for disks and for the remote store. It is shorter than the
// time for which a scrape waits for the answer.
const patience = 500 * time.Millisecond

// Service is safe for concurrent use.
type Service struct {
	Replicas *replica.Manager
	// ErrorCode converts an error of a replica.
	ErrorCode func(error) int16

	inspector lag.Inspector
}

// Answer answers a ListOffsets request for which [lag.IsAsked] holds. It blocks for a short time.
// Reads of the remote store go on after that, until ctx ends at the latest.
func (s *Service) Answer(ctx context.Context, req *kmsg.ListOffsetsRequest) *kmsg.ListOffsetsResponse {
	var inquiries []lag.Inquiry
	var counts []int // the number of inquiries for each partition of the response
	resp := req.ResponseKind().(*kmsg.ListOffsetsResponse)
	for _, t := range req.Topics {
		topic := kmsg.ListOffsetsResponseTopic{Topic: t.Topic}
		for _, asked := range t.Partitions {
			answer := response.ListOffsetsError(asked.Partition, 0)
			questions := lag.Get[lag.Question](&asked.UnknownTags, lag.MaxQuestions-len(inquiries))
			p, err := s.partition(ctx, t.Topic, asked.Partition)
			switch {
			case questions == nil:
				answer.ErrorCode = kerr.InvalidRequest.Code
			case err != nil:
				answer.ErrorCode = s.ErrorCode(err)
				questions = nil
			default:
				answer.Offset = p.HighWatermark
			}
			for _, q := range questions {
				inquiries = append(inquiries, lag.Inquiry{Partition: p, Question: q})
			}
			counts = append(counts, len(questions))
			topic.Partitions = append(topic.Partitions, answer)
		}
		resp.Topics = append(resp.Topics, topic)
	}
	waiting, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	lags := s.inspector.Inspect(waiting, inquiries)
	for _, t := range resp.Topics {
		for i := range t.Partitions {
			if n := counts[0]; n > 0 {
				lag.Put(&t.Partitions[i].UnknownTags, lags[:n])
				lags = lags[n:]
			}
			counts = counts[1:]
		}
	}
	return resp
}

// partition returns the state of a partition that this broker leads, without using the disk.
func (s *Service) partition(ctx context.Context, topic string, index int32) (*lag.Partition, error) {
	p, err := s.Replicas.Partition(topic, index)
	if err != nil {
		return nil, err
	}
	stable, err := p.ListOffset(request.Latest, replica.ReadCommitted, replica.NoEpoch)
	if err != nil {
		return nil, err
	}
	l := p.Log()
	if l == nil {
		return nil, replica.ErrStorage
	}
	return &lag.Partition{
		Log:         leaderLog{ctx, p, l, stable.LeaderEpoch},
		ID:          idOf(p),
		LeaderEpoch: stable.LeaderEpoch,
		LocalStart:  l.LocalStartOffset(), Start: l.StartOffset(), Stable: stable.Offset, HighWatermark: l.HighWatermark(),
		Device: filepath.Dir(l.Dir()),
	}, nil
}

func idOf(p *replica.Partition) ident.TopicIDPartition {
	return ident.TopicIDPartition{TopicID: p.TopicID(), Partition: p.Index()}
}
