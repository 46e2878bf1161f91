package sequencer

import (
	"context"
	"errors"
	"fmt"
	"time"

	"gregor/internal/broker/response"
	"gregor/internal/metadata"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
	"gregor/internal/storage/replica"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Timeout limits how long a request waits for its batch to be committed.
const Timeout = 15 * time.Second

// Partition is this broker's replica of the schema registry's topic. [replica.Partition] implements
// it.
type Partition interface {
	Topic() string
	AppendAt(batch []byte, leaderEpoch int32, offset int64) (replica.Appended, error)
	AwaitCommit(lastOffset int64, leaderEpoch int32, done func(error)) (cancel func() bool)
}

// Sequencer serves AppendSchemas requests. It runs no background goroutine.
type Sequencer struct {
	topic string
	find  func(topicID metadata.UUID) (Partition, error)
	turns turns
}

// New returns a Sequencer that appends only to the named topic. The find function looks up
// partition 0 of a topic by the topic's id.
func New(topic string, find func(topicID metadata.UUID) (Partition, error)) *Sequencer {
	return &Sequencer{topic: topic, find: find}
}

// Topic returns the name of the topic.
func (s *Sequencer) Topic() string { return s.topic }

// Serve answers a request. It blocks for up to Timeout.
func (s *Sequencer) Serve(ctx context.Context, req *Request) *Response {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	if req.Step == AwaitTurn {
		return answer(s.turns.await(ctx, req.BrokerID, LongestWait), false)
	}
	defer s.turns.end(s.turns.of(req.BrokerID))
	if req.Step == Pass {
		return new(Response)
	}
	return s.append(ctx, req)
}

func (s *Sequencer) append(ctx context.Context, req *Request) *Response {
	partition, err := s.check(req)
	if err != nil {
		return answer(err, false)
	}
	appended, err := partition.AppendAt(req.Batch, req.LeaderEpoch, req.Offset)
	if err != nil {
		// The batch might be in the log despite the error. For example, the append succeeded but
		// the flush failed, or the disk failed at an unknown point of the append.
		return answer(err, appended.Batches > 0 || errors.Is(err, log.ErrDirOffline) || errors.Is(err, replica.ErrLeftBehind))
	}
	committed := make(chan error, 1)
	stopWaiting := partition.AwaitCommit(appended.LastOffset, appended.LeaderEpoch, func(err error) { committed <- err })
	if stopWaiting != nil {
		defer stopWaiting()
	}
	select {
	case err := <-committed:
		return answer(err, true)
	case <-ctx.Done():
		return answer(ctx.Err(), true)
	}
}

// check validates an Append request, and returns the partition to write to.
func (s *Sequencer) check(req *Request) (Partition, error) {
	batch, rest, err := record.Next(req.Batch)
	if req.Step != Append || req.LeaderEpoch < 0 || err != nil || len(rest) > 0 || batch.HasProducerID() {
		return nil, kerr.InvalidRequest
	}
	partition, err := s.find(req.TopicID)
	if err != nil {
		return nil, err
	}
	if partition.Topic() != s.topic {
		return nil, fmt.Errorf("the leader of %s has schema.registry.topic=%s; give all brokers the same value (%w)",
			partition.Topic(), s.topic, kerr.InvalidTopicException)
	}
	return partition, nil
}

// Refusal returns the response to a request that has appended nothing. A nil error means success.
func Refusal(err error) *Response { return answer(err, false) }

// Stopping returns the response of a broker that is shutting down.
func Stopping() *Response { return answer(kerr.NotLeaderForPartition, false) }

func answer(err error, mayBeStored bool) *Response {
	if err == nil {
		return new(Response)
	}
	return &Response{Outcome: Outcome{ErrorCode: codeOf(err).Code, MayBeStored: mayBeStored}, Text: err.Error()}
}

// codeOf returns the Kafka error for err. Every temporary failure gets a retriable code.
func codeOf(err error) *kerr.Error {
	switch {
	case errors.Is(err, log.ErrUnexpectedOffset):
		return kerr.OffsetNotAvailable
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		return kerr.RequestTimedOut
	}
	code, _ := response.KafkaError(err)
	if code == kerr.FencedLeaderEpoch {
		return kerr.NotLeaderForPartition
	}
	return code
}
