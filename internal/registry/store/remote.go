package store

import (
	"context"
	"errors"
	"fmt"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/broker/sequencer"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// How long another broker may take. The first is short, because a new leader is only asked after it.
const (
	answerTimeout = 2 * time.Second
	readTimeout   = 10 * time.Second
)

var errNoAnswer = errors.New("the response has no answer for the topic")

// Remote is another [Broker]. All but Sequence are Kafka's requests, so the registry can read from Apache Kafka during a migration.
type Remote struct {
	// A connection answers in order, so reads do not share one with requests that wait for a turn or a commit.
	Reads, Writes kmsg.Requestor
}

// ListOffset implements [Broker].
func (r Remote) ListOffset(ctx context.Context, of Leadership, timestamp int64) (int64, error) {
	wanted := kmsg.NewListOffsetsRequestTopicPartition()
	wanted.CurrentLeaderEpoch = of.Epoch
	wanted.Timestamp = timestamp
	req := kmsg.NewPtrListOffsetsRequest()
	req.ReplicaID = -1
	req.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: of.Topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{wanted}}}
	resp, err := request.Send[*kmsg.ListOffsetsResponse](ctx, r.Reads, answerTimeout, req)
	if err != nil {
		return 0, err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return 0, errNoAnswer
	}
	found := &resp.Topics[0].Partitions[0]
	if found.ErrorCode == 0 && found.Offset < 0 {
		return 0, errNoAnswer
	}
	return found.Offset, kerr.ErrorForCode(found.ErrorCode)
}

// Read implements [Broker].
func (r Remote) Read(ctx context.Context, of Leadership, from Position) ([]byte, error) {
	wanted := kmsg.NewFetchRequestTopicPartition()
	wanted.CurrentLeaderEpoch = of.Epoch
	wanted.FetchOffset = from.Offset
	wanted.LastFetchedEpoch = from.LastEpoch
	wanted.PartitionMaxBytes = readBytes
	req := kmsg.NewPtrFetchRequest()
	req.ReplicaID = -1
	req.MaxBytes = readBytes
	req.Topics = []kmsg.FetchRequestTopic{{Topic: of.Topic, TopicID: of.TopicID, Partitions: []kmsg.FetchRequestTopicPartition{wanted}}}
	resp, err := r.fetch(ctx, req)
	switch {
	case err != nil:
		return nil, err
	case resp.ErrorCode != 0:
		return nil, kerr.ErrorForCode(resp.ErrorCode)
	case len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1:
		return nil, errNoAnswer
	}
	got := &resp.Topics[0].Partitions[0]
	switch {
	case got.ErrorCode != 0:
		return nil, kerr.ErrorForCode(got.ErrorCode)
	case got.DivergingEpoch.EndOffset >= 0:
		return nil, errDiverged
	case got.PreferredReadReplica >= 0:
		return nil, fmt.Errorf("its replica selector sends readers without a rack to broker %d", got.PreferredReadReplica)
	}
	return got.RecordBatches, nil
}

// fetch waits while a quota holds it back: a default quota for clients also applies to this request.
func (r Remote) fetch(ctx context.Context, req *kmsg.FetchRequest) (*kmsg.FetchResponse, error) {
	for {
		resp, err := request.Send[*kmsg.FetchResponse](ctx, r.Reads, readTimeout, req)
		if err != nil || resp.ThrottleMillis <= 0 || len(resp.Topics) > 0 {
			return resp, err
		}
		if !clock.Sleep(ctx, time.Duration(resp.ThrottleMillis)*time.Millisecond) {
			return nil, ctx.Err()
		}
	}
}

// Sequence implements [Broker].
func (r Remote) Sequence(ctx context.Context, req *sequencer.Request) (*sequencer.Response, error) {
	timeout := answerTimeout
	if req.Step == sequencer.Append {
		timeout += sequencer.Timeout
	}
	return request.Send[*sequencer.Response](ctx, r.Writes, timeout, req)
}

// DescribeGroups implements [Broker].
func (r Remote) DescribeGroups(ctx context.Context, req *kmsg.DescribeGroupsRequest) (*kmsg.DescribeGroupsResponse, error) {
	return request.Send[*kmsg.DescribeGroupsResponse](ctx, r.Writes, answerTimeout, req)
}

// ListGroups implements [Broker].
func (r Remote) ListGroups(ctx context.Context, req *kmsg.ListGroupsRequest) (*kmsg.ListGroupsResponse, error) {
	return request.Send[*kmsg.ListGroupsResponse](ctx, r.Writes, answerTimeout, req)
}
