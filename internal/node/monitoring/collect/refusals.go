package collect

import (
	"maps"
	"slices"
	"strconv"

	"gregor/internal/base/metrics"
	"gregor/internal/network/refusal"
)

// refusals adds the tables of refusals. Only rows about existing topics get series of their own.
// So no label has an invented topic, or anything from a client that has not logged in.
func (s *scrape) refusals() {
	totals := map[string]int64{}
	byClient := map[metrics.Labels]int64{}
	for _, srv := range s.servers() {
		for _, d := range refusal.Reasons() {
			totals[string(d.Reason)] += srv.Refusals().Total(d.Reason)
		}
		for _, r := range srv.Refusals().Rows(s.now) {
			if r.Resource.IsTopic() && s.image.Topic(r.Resource.Name) != nil {
				l := metrics.Label("topic", r.Resource.Name).With("reason", string(r.Reason)).With("request", r.Request)
				byClient[l.With("client_id", r.ClientID).With("principal", r.User)] += r.Count
			}
		}
	}
	addSorted(s.Add("gregor_refusals_total"), "reason", totals)
	s.addAdmitted(s.Add("gregor_topic_refusals_total"), byClient)
}

// oldClients adds the clients that have recently used request versions that Kafka 4 has removed.
func (s *scrape) oldClients() {
	counts := map[metrics.Labels]int64{}
	add := func(result string, rows []refusal.Row) {
		for _, r := range rows {
			l := metrics.Label("client_id", r.ClientID).With("request", r.Request)
			counts[l.With("version", strconv.Itoa(int(r.Version))).With("result", result)] += r.Count
		}
	}
	for _, srv := range s.servers() {
		served, refused := srv.OldRequests()
		add("served", served)
		add("refused", refused)
	}
	s.addAdmitted(s.Add("gregor_old_client_requests_total"), counts)
}

// addAdmitted adds as many of the series as metrics.max.series allows.
func (s *scrape) addAdmitted(f *metrics.Family, series map[metrics.Labels]int64) {
	for _, l := range slices.Sorted(maps.Keys(series)) {
		if s.admit(1) {
			f.Int(l, series[l])
		}
	}
}
