package broker

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/network/server"
)

// InitializeShareGroupState, ReadShareGroupState, DeleteShareGroupState: version 0.
// WriteShareGroupState, ReadShareGroupStateSummary: versions 0-1 (KIP-932; KIP-1226 count of
// completed deliveries in 1). Other brokers send these requests to this broker's share coordinator.
func (b *Broker) shareGroupState(_ context.Context, r *server.Request) {
	b.answerOnWorker(r, func() kmsg.Response { return b.shares.Coordinate(r.Body) })
}
