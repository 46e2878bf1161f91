package collect

import (
	"maps"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/metrics"
	"gregor/internal/base/timing"
	"gregor/internal/network/server"
)

func (s *scrape) servers() (all []*server.Server) {
	if s.Broker != nil {
		all = append(all, s.Broker.Server)
	}
	if s.ControllerServer != nil {
		all = append(all, s.ControllerServer)
	}
	return all
}

// sum adds up a counter of all listeners.
func (s *scrape) sum(of func(*server.Stats) *atomic.Int64) (n int64) {
	for _, srv := range s.servers() {
		n += of(srv.Stats()).Load()
	}
	return n
}

func (s *scrape) times(of func(*server.Stats) *timing.Histogram) timing.Counts {
	var all []*timing.Histogram
	for _, srv := range s.servers() {
		all = append(all, of(srv.Stats()))
	}
	return timing.Read(all...)
}

func (s *scrape) requests() {
	type stats = *server.Stats
	count := s.Add("kafka_network_requestmetrics_requests_total")
	total := s.Add("kafka_network_requestmetrics_totaltimems")
	failed := s.Add("kafka_network_requestmetrics_errors_total")
	stages := s.Add("gregor_request_seconds")
	for key := range len(server.Stats{}.APIs) {
		n, name := s.sum(func(x stats) *atomic.Int64 { return &x.APIs[key].Requests }), kmsg.NameForKey(int16(key))
		if n == 0 {
			continue
		}
		l := metrics.Label("request", strings.Replace(name, "Unknown", "Internal", 1))
		answered := s.times(func(x stats) *timing.Histogram { return &x.APIs[key].Answered })
		count.Int(l, n)
		s.errorCodes(failed, l, key)
		stages.Times(l.With("stage", "decoded"), s.times(func(x stats) *timing.Histogram { return &x.APIs[key].Decoded }))
		stages.Times(l.With("stage", "handled"), s.times(func(x stats) *timing.Histogram { return &x.APIs[key].Handled }))
		stages.Times(l.With("stage", "answered"), answered)
		addQuantiles(total, l, s.recent.times(name, answered))
	}
	s.Add("gregor_response_send_seconds").Times("", s.times(func(x stats) *timing.Histogram { return &x.Send }))
	s.Add("gregor_throttled_responses_total").Int("", s.sum(func(x stats) *atomic.Int64 { return &x.Throttled }))
	s.Add("gregor_throttled_seconds_total").Float("", float64(s.sum(func(x stats) *atomic.Int64 { return &x.ThrottledMs }))/1e3)
	s.Add("gregor_failed_logins_total").Int("", s.sum(func(x stats) *atomic.Int64 { return &x.FailedLogins }))
	s.connections()
	s.fetches()

	idle := max(0, 1-s.recent.rate(cpuSeconds, metrics.CPUSeconds())/float64(runtime.GOMAXPROCS(0)))
	s.Add("kafka_network_socketserver_networkprocessoravgidle_percent").Float("", idle)
	s.Add("kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent").Float("", idle)
}

// fetches divides the Fetch requests by their sender. Kafka has the values FetchConsumer and
// FetchFollower of the label request for that, which make a sum over the label count a fetch twice.
func (s *scrape) fetches() {
	count := s.Add("gregor_fetch_requests_total")
	times := s.Add("gregor_fetch_seconds")
	add := func(from string, requests *atomic.Int64, answered *timing.Histogram) {
		count.Int(metrics.Label("from", from), requests.Load())
		times.Times(metrics.Label("from", from), timing.Read(answered))
	}
	if s.Broker != nil {
		stats := s.Broker.Server.Stats()
		add("consumer", &stats.ConsumerFetches.Requests, &stats.ConsumerFetches.Answered)
		add("follower", &stats.FollowerFetches.Requests, &stats.FollowerFetches.Answered)
	}
	if s.ControllerServer != nil {
		stats := &s.ControllerServer.Stats().APIs[kmsg.Fetch]
		add("metadata", &stats.Requests, &stats.Answered)
	}
}

// errorCodes adds one sample to f for each error code that an API has returned. The counts are
// summed over all listeners.
func (s *scrape) errorCodes(f *metrics.Family, request metrics.Labels, key int) {
	counts := map[string]int64{}
	for _, srv := range s.servers() {
		for code, n := range srv.Stats().APIs[key].Errors.All() {
			counts[errorName(code)] += n
		}
	}
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		f.Int(request.With("error", name), counts[name])
	}
}

// errorName returns Kafka's name of an error code.
func errorName(code int16) string {
	if code == kerr.NotLeaderForPartition.Code {
		return "NOT_LEADER_OR_FOLLOWER" // kerr still uses the former name.
	}
	return kerr.TypedErrorForCode(code).Message
}

func (s *scrape) connections() {
	open, waiting := s.Add("kafka_server_socket_server_metrics_connection_count"), map[string]int{}
	for _, srv := range s.servers() {
		byListener, muted := srv.Connections()
		for name, n := range byListener {
			open.Int(metrics.Label("listener", name), int64(n))
		}
		for principal, n := range muted {
			waiting[principal] += n
		}
	}
	throttled := s.Add("gregor_throttled_connections")
	for principal, n := range waiting {
		if s.admit(1) {
			throttled.Int(metrics.Label("principal", principal), int64(n))
		}
	}
}
