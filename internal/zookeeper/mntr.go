package zookeeper

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"gregor/internal/base/javafloat"
)

// wordMntr answers the mntr command, which lists metrics under ZooKeeper's names. Metrics that this
// server does not collect (ensemble, TLS, ZooKeeper's processing stages) are omitted, except for a
// few that dashboards expect.
func (l *loop) wordMntr(_ *conn, b *strings.Builder) {
	s, counts := &l.s.counters, l.tree.Counts()
	open, most := descriptors()
	for _, m := range []struct {
		name  string
		value any
	}{
		{"version", fullVersion()},
		{"server_state", "standalone"},
		{"ephemerals_count", counts.Ephemerals},
		{"num_alive_connections", len(l.conns)},
		{"avg_latency", javafloat.Format(l.latency.average(), 64)},
		{"min_latency", l.latency.least()},
		{"max_latency", l.latency.max},
		{"outstanding_requests", l.s.limiter.waiting()},
		{"znode_count", l.nodeCount()},
		{"watch_count", l.watches.Len()},
		{"global_sessions", counts.Sessions},
		{"local_sessions", 0},
		{"approximate_data_size", counts.DataBytes},
		{"packets_sent", s.sent.Load()},
		{"packets_received", s.received.Load()},
		{"last_client_response_size", l.sizes.last},
		{"min_client_response_size", l.sizes.min},
		{"max_client_response_size", l.sizes.max},
		{"connection_drop_probability", "0.0"},
		{"open_file_descriptor_count", open},
		{"max_file_descriptor_count", most},
		{"uptime", time.Since(l.s.started).Milliseconds()},
		{"auth_failed_count", s.authFailed.Load()},
		{"connection_rejected", s.rejected.Load()},
		{"connection_drop_count", s.dropped.Load()},
		{"connection_request_count", s.connects.Load()},
		{"connection_revalidate_count", s.revalidated.Load()},
		{"stale_sessions_expired", s.expired.Load()},
		{"bytes_received_count", s.receivedBytes.Load()},
		{"response_bytes", s.responseBytes.Load()},
		{"watch_bytes", s.watchBytes.Load()},
		{"digest_mismatches_count", s.digestMismatches.Load()},
		{"cnt_snapshottime", s.snapshots.Load()},
		{"unrecoverable_error_count", 0},
	} {
		fmt.Fprintf(b, "zk_%s\t%v\n", m.name, m.value)
	}
}

// Metrics returns the numeric values of the mntr command, under the names that ZooKeeper's
// Prometheus provider uses.
func (s *Server) Metrics() map[string]float64 {
	all, text := map[string]float64{}, make(chan string, 1)
	s.post(event{kind: evMetrics, metrics: text})
	select {
	case <-s.done:
	case lines := <-text:
		for line := range strings.Lines(lines) {
			name, value, _ := strings.Cut(strings.TrimSpace(strings.TrimPrefix(line, "zk_")), "\t")
			if summary, ok := strings.CutPrefix(name, "cnt_"); ok {
				name = summary + "_count"
			}
			if n, err := strconv.ParseFloat(value, 64); err == nil {
				all[name] = n
			}
		}
	}
	return all
}
