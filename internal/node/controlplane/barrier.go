package controlplane

import (
	"context"
	"fmt"

	"gregor/internal/controller/forward"
	"gregor/internal/metadata"
	"gregor/internal/node/membership"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// WriteBarrier makes the controller append a record to the metadata log. The returned function
// reports whether an image contains that record, and thus all earlier ones.
//
// WriteBarrier sends AllocateProducerIds, and leaves the ids unused. Every controller, including
// Apache Kafka's, commits a record before it answers that request. An image contains the record
// once its next producer id is past the allocated ids.
func (q *quorum) WriteBarrier(ctx context.Context, brokerEpoch int64) (membership.Barrier, error) {
	req := request.NewAllocateProducerIDs(q.o.Member.ID().NodeID, brokerEpoch)
	resp, err := forward.Ask[*kmsg.AllocateProducerIDsResponse](ctx, q.forwarder, req)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot ask the controller with AllocateProducerIds where the metadata log ends: %w", err)
	}
	return func(image *metadata.Image) bool {
		return image.NextProducerID() >= resp.ProducerIDStart+int64(resp.ProducerIDLen)
	}, nil
}

// WriteBarrier asks ZooKeeper for the committed end of the metadata log. The returned function
// reports whether an image has reached that offset.
//
// It does not go through the controller. Waiting for an unresponsive ZooKeeper there could keep the
// controller from answering heartbeats.
func (z *zooKeeper) WriteBarrier(ctx context.Context, _ int64) (membership.Barrier, error) {
	end, err := z.client.CommittedEnd(ctx)
	if err != nil {
		return nil, err
	}
	return func(image *metadata.Image) bool { return image.Offset() >= end-1 }, nil
}
