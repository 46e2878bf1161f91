package broker

import (
	"cmp"
	"context"
	"net"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/metadata"
	"gregor/internal/server"
	"gregor/internal/telemetry"
)

// GetTelemetrySubscriptions: version 0 (KIP-714).
func (b *Broker) getTelemetrySubscriptions(_ context.Context, r *server.Request) {
	id := cmp.Or(r.Body.(*kmsg.GetTelemetrySubscriptionsRequest).ClientInstanceID, metadata.NewUUID())
	r.Reply(b.telemetry.Subscriptions(telemetryClient(r, id), b.config.Load().Int32("telemetry.max.bytes"), b.telemetry.Clock.MonotonicMs()))
}

func telemetryClient(r *server.Request, instance metadata.UUID) telemetry.Client {
	c := telemetry.Client{Instance: instance, ID: r.ClientID, Principal: r.Conn.Principal()}
	c.Software, c.Version, _ = strings.Cut(cmp.Or(r.Conn.Software(), "unknown unknown"), " ")
	c.Address, c.Port, _ = net.SplitHostPort(r.Conn.NetConn().RemoteAddr().String())
	return c
}

// Telemetry returns the metrics that clients have pushed to this broker.
func (b *Broker) Telemetry() *telemetry.Receiver { return &b.telemetry }
