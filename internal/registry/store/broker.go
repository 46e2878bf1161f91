package store

import (
	"context"

	"gregor/internal/broker/sequencer"
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// readBytes limits one read, except that its first batch is whole.
const readBytes = 1 << 20

// Leadership is partition 0 of the topic in one leader epoch. A broker refuses requests for another epoch. The zero value says that
// there is no topic.
type Leadership struct {
	Topic   string
	TopicID metadata.UUID
	Leader  int32
	Epoch   int32

	uncleanEpoch int32 // see [metadata.Partition.UncleanEpoch]
}

// Position is how far a log has been read.
type Position struct {
	Offset    int64
	LastEpoch int32 // of the batch before Offset, or replica.NoEpoch
}

// Broker is this broker or another.
type Broker interface {
	// ListOffset takes request.Earliest or request.Latest. A new leader answers the latter with
	// kerr.OffsetNotAvailable until it knows all that was committed before it (KIP-207).
	ListOffset(ctx context.Context, of Leadership, timestamp int64) (int64, error)
	// Read returns committed batches, of which the last may be cut. It does not wait for new ones. Its errors include request.ErrDiverged
	// and kerr.OffsetOutOfRange.
	Read(ctx context.Context, of Leadership, from Position) ([]byte, error)
	Sequence(ctx context.Context, req *sequencer.Request) (*sequencer.Response, error)
	DescribeGroups(ctx context.Context, req *kmsg.DescribeGroupsRequest) (*kmsg.DescribeGroupsResponse, error)
	ListGroups(ctx context.Context, req *kmsg.ListGroupsRequest) (*kmsg.ListGroupsResponse, error)
}
