package broker

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/network/server"
)

// shareGroupState serves the requests that other brokers send to this broker's share coordinator
// (KIP-932):
//   - InitializeShareGroupState, ReadShareGroupState and DeleteShareGroupState, version 0.
//   - WriteShareGroupState and ReadShareGroupStateSummary, versions 0-1. Version 1 adds the count
//     of completed deliveries (KIP-1226).
func (b *Broker) shareGroupState(_ context.Context, r *server.Request) {
	b.answerOnWorker(r, func() kmsg.Response { return b.shares.Coordinate(r.Body) })
}
