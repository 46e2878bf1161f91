package store

import (
	"context"

	"gregor/internal/broker/sequencer"
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// readBytes limits the size of one read from the leader. The first batch is returned whole even if
// it is larger.
const readBytes = 1 << 20

// Leadership identifies the leader and leader epoch of the schemas topic's only partition. Brokers
// refuse requests for a different epoch. The zero value means that the topic does not exist.
type Leadership struct {
	Topic   string
	TopicID metadata.UUID
	Leader  int32
	Epoch   int32

	uncleanEpoch int32 // the last leader epoch known to have begun with an unclean election, or 0
	// restoredEpoch is the leader epoch in which a finished restore from a backup began, or 0.
	restoredEpoch int32
}

// Position is how far a log has been read.
type Position struct {
	Offset    int64
	LastEpoch int32 // the leader epoch of the batch before Offset, or replica.NoEpoch
}

// Broker contains the requests that the store sends to a broker. [Local] implements it for the
// store's own broker, and [Remote] for other brokers.
type Broker interface {
	// ListOffset returns the offset for request.Earliest or request.Latest. For request.Latest, a
	// new leader returns kerr.OffsetNotAvailable until its high watermark covers everything that
	// earlier leaders committed (KIP-207).
	ListOffset(ctx context.Context, of Leadership, timestamp int64) (int64, error)
	// Read returns committed batches starting at the given position, without waiting for new
	// records. The last batch may be truncated. Possible errors include request.ErrDiverged and
	// kerr.OffsetOutOfRange.
	Read(ctx context.Context, of Leadership, from Position) ([]byte, error)
	Sequence(ctx context.Context, req *sequencer.Request) (*sequencer.Response, error)
	DescribeGroups(ctx context.Context, req *kmsg.DescribeGroupsRequest) (*kmsg.DescribeGroupsResponse, error)
	ListGroups(ctx context.Context, req *kmsg.ListGroupsRequest) (*kmsg.ListGroupsResponse, error)
}
