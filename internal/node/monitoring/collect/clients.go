package collect

import (
	"strconv"

	"gregor/internal/base/metrics"
	"gregor/internal/network/server"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// clients adds the metrics that clients have pushed (KIP-714). Their names become label values, so
// that a client cannot forge a metric of the broker.
func (s *scrape) clients() {
	f := s.Gauge("gregor_client_metric", "The latest value that a client has pushed.")
	for _, push := range s.Broker.Telemetry.Latest(s.Broker.Telemetry.Clock.MonotonicMs()) {
		client := metrics.Label("client_id", push.ID).With("client_instance_id", push.Instance.String()).With("principal", push.Principal)
		seen := map[metrics.Labels]bool{}
		for v := range push.Values() {
			if !s.admit(weight(len(client) + len(v.Name) + len(v.Attributes))) {
				continue
			}
			if l := client.With("name", v.Name).With("attributes", v.Attributes); !seen[l] {
				seen[l] = true
				f.Float(l, v.Number)
			}
		}
	}
}

// oldClients adds the clients that have recently used request versions that Kafka 4 has removed.
func (s *scrape) oldClients() {
	f := s.Counter("gregor_old_client_requests_total", "Requests in versions that Apache Kafka 4 has removed.")
	counts := map[server.OldUse]int64{}
	for _, srv := range s.servers() {
		srv.CountOldRequests(counts)
	}
	for use, n := range counts {
		result := "served"
		if use.Refused {
			result = "refused"
		}
		if s.admit(1) {
			l := metrics.Label("client_id", use.ClientID).With("request", kmsg.NameForKey(use.Key))
			f.Int(l.With("version", strconv.Itoa(int(use.Version))).With("result", result), n)
		}
	}
}
