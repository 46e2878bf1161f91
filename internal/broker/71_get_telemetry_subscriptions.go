package broker

import (
	"cmp"
	"context"
	"net"
	"slices"
	"strings"

	"gregor/internal/broker/telemetry"
	"gregor/internal/metadata"
	"gregor/internal/network/server"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// GetTelemetrySubscriptions: version 0 (KIP-714).
func (b *Broker) getTelemetrySubscriptions(_ context.Context, r *server.Request) {
	id := cmp.Or(r.Body.(*kmsg.GetTelemetrySubscriptionsRequest).ClientInstanceID, ident.NewUUID())
	r.Reply(b.telemetry.Subscriptions(telemetryClient(r, id),
		b.config.Load().Int32("telemetry.max.bytes"), b.telemetry.Clock.MonotonicMs()))
}

// offeredKeys returns the APIs that ApiVersions lists for a client. The telemetry APIs are served
// even if they are not listed, because a client may have cached an earlier list.
func (b *Broker) offeredKeys(keys []kmsg.ApiVersionsResponseApiKey, software, clientID string) []kmsg.ApiVersionsResponseApiKey {
	if b.offersTelemetry(software, clientID) {
		return keys
	}
	return slices.DeleteFunc(slices.Clone(keys), func(k kmsg.ApiVersionsResponseApiKey) bool {
		return k.ApiKey == kmsg.GetTelemetrySubscriptions.Int16() || k.ApiKey == kmsg.PushTelemetry.Int16()
	})
}

// offersTelemetry reports whether ApiVersions lists the telemetry APIs for a client. Kafka lists
// them only if a plugin receives the metrics. gregor has no plugins, so it lists them if a metrics
// subscription exists. Always listing them would make librdkafka log a line at startup.
//
// Java clients are offered the APIs even without a subscription. Otherwise they would disable
// telemetry until they restart, and miss a later subscription.
//
// The admin clients of Kafka's tools do not count as Java clients here. They push no metrics, and
// Apache's kafka-broker-api-versions must print the same list as gregor's version of the tool.
func (b *Broker) offersTelemetry(software, clientID string) bool {
	isTool := strings.HasPrefix(clientID, "adminclient-") || clientID == "admin-1"
	return software == "apache-kafka-java" && !isTool || b.telemetry.HasSubscriptions()
}

func telemetryClient(r *server.Request, instance metadata.UUID) telemetry.Client {
	c := telemetry.Client{Instance: instance, ID: r.ClientID, Principal: r.Conn.Principal()}
	c.Software, c.Version, _ = strings.Cut(cmp.Or(r.Conn.Software(), "unknown unknown"), " ")
	c.Address, c.Port, _ = net.SplitHostPort(r.Conn.NetConn().RemoteAddr().String())
	return c
}

// Telemetry returns the metrics that clients have pushed to this broker.
func (b *Broker) Telemetry() *telemetry.Receiver { return &b.telemetry }
