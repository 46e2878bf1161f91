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

// WriteBarrier forces a write to the metadata log, and returns a function that reports whether an
// image contains that write, and so all earlier records.
//
// The write allocates a block of producer ids, which stays unused. All controllers, including
// Apache Kafka's, support that request, and respond only after they have committed its record. The
// next producer id never decreases, so an image whose next id is past the block contains the
// record.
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

// WriteBarrier asks ZooKeeper directly for the committed end of the log. It bypasses the
// controller, which must keep answering heartbeats while ZooKeeper is unresponsive.
func (z *zooKeeper) WriteBarrier(ctx context.Context, _ int64) (membership.Barrier, error) {
	end, err := z.client.CommittedEnd(ctx)
	if err != nil {
		return nil, err
	}
	return func(image *metadata.Image) bool { return image.Offset() >= end-1 }, nil
}
