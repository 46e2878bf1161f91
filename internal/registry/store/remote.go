package store

import (
	"context"
	"time"

	"gregor/internal/broker/sequencer"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The timeouts for requests to another broker. answerTimeout is short to speed up a failover: the
// registry turns to a new leader of the schemas topic only after its request to the old leader has
// timed out.
const (
	answerTimeout = 2 * time.Second
	readTimeout   = 10 * time.Second
)

// Remote implements [Broker] over the network. All methods except Sequence use standard Kafka
// requests, so the registry can read from Apache Kafka during a migration.
type Remote struct {
	// Reads and Writes are separate connections. If a broker answers in order, a read on a
	// shared connection would be stuck behind a write that waits for its turn or its commit.
	Reads, Writes kmsg.Requestor
}

// ListOffset implements [Broker].
func (r Remote) ListOffset(ctx context.Context, of Leadership, timestamp int64) (int64, error) {
	leader := request.WithTimeout(r.Reads, answerTimeout)
	return request.ListOffset(ctx, leader, ident.TopicPartition{Topic: of.Topic}, of.Epoch, timestamp)
}

// Read implements [Broker].
func (r Remote) Read(ctx context.Context, of Leadership, from Position) ([]byte, error) {
	wanted := request.FetchFrom(0, of.Epoch, from.Offset, readBytes)
	wanted.LastFetchedEpoch = from.LastEpoch
	req := request.NewFetch(request.Topic{Name: of.Topic, ID: of.TopicID}, readBytes, wanted)
	got := request.Fetch(ctx, request.WithTimeout(r.Reads, readTimeout), req)[0]
	return got.Batches, got.Err
}

// Sequence implements [Broker].
func (r Remote) Sequence(ctx context.Context, req *sequencer.Request) (*sequencer.Response, error) {
	timeout := answerTimeout
	switch req.Step {
	case sequencer.AwaitTurn:
		timeout += sequencer.LongestWait
	case sequencer.Append:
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
