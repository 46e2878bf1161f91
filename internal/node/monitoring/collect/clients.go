package collect

import "gregor/internal/base/metrics"

// clients adds the metrics that clients have pushed (KIP-714). Their names become label values, so
// that a client cannot forge a metric of the broker.
func (s *scrape) clients() {
	f := s.Add("gregor_client_metric")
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
