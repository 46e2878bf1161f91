package broker

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/network/server"
)

// PushTelemetry: version 0 (KIP-714).
func (b *Broker) pushTelemetry(_ context.Context, r *server.Request) {
	req, resp := r.Body.(*kmsg.PushTelemetryRequest), kmsg.NewPtrPushTelemetryResponse()
	if err := b.telemetry.Receive(telemetryClient(r, req.ClientInstanceID), req,
		b.config.Load().Int32("telemetry.max.bytes"), b.telemetry.Clock.MonotonicMs()); err != nil {
		resp.ErrorCode = err.Code
	}
	r.Reply(resp)
}
