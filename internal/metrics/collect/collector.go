// Package collect reads the metrics of a node from its parts. They have the names that Strimzi's rules for the JMX exporter give to Kafka's,
// and those of kafka_exporter. What neither has begins with gregor_.
//
//	requests.go    requests and connections
//	cluster.go     the controller and the metadata log
//	partitions.go  topics, partitions and disks
//	groups.go      groups and their lag; history.go: lag in seconds
//	clients.go     what clients push
//	problems.go    what is wrong with the node
//	audit.go       the audit log
//	recent.go      averages and quantiles of the last minute
package collect

import (
	"context"
	"strconv"
	"sync/atomic"
	"time"

	"gregor/internal/audit"
	"gregor/internal/controller"
	"gregor/internal/coordinator/group"
	"gregor/internal/log"
	"gregor/internal/metadata"
	"gregor/internal/metrics"
	"gregor/internal/replica"
	"gregor/internal/server"
	"gregor/internal/share"
	"gregor/internal/telemetry"
	"gregor/internal/timing"
)

// Parts are the parts of a node.
type Parts struct {
	NodeID           int32
	MaxSeries        func() int
	SetAside         func() (directories int, bytes int64)
	Controller       *controller.Controller
	ControllerServer *server.Server // nil without a controller listener
	Audit            *audit.Log     // nil: off
	Broker           *Broker        // nil if the node is no broker
}

// Broker has the parts that only brokers have.
type Broker struct {
	Address   func() string
	Server    *server.Server
	Replicas  *replica.Manager
	Dirs      *log.Dirs
	Syncs     *timing.Histogram
	Groups    *group.Service
	Shares    *share.Manager
	Telemetry *telemetry.Receiver
	Send      share.SendFunc
}

// Collector reads the metrics of a node. Calls of Collect must not overlap.
type Collector struct {
	Parts
	shrinks, expands, elections, unclean atomic.Int64

	recent recent
	ends   map[share.TopicPartition]history
}

// New returns a collector. It must get the changes of the metadata.
func New(p Parts) *Collector { return &Collector{Parts: p} }

// scrape is one call of Collect.
type scrape struct {
	*Collector
	*metrics.Page
	image         *metadata.Image
	now           time.Time
	room, dropped int
}

// admit reports whether there is room for more series whose labels come from users. Totals of the node do not ask.
func (s *scrape) admit(series int) bool {
	if series > s.room {
		s.dropped += series
		return false
	}
	s.room -= series
	return true
}

// Collect fills a page. What comes first has the first claim to metrics.max.series.
func (c *Collector) Collect(ctx context.Context, page *metrics.Page) {
	s := &scrape{Collector: c, Page: page, image: c.Controller.Image(), now: time.Now(), room: c.MaxSeries()}
	c.recent.begin(s.now)
	s.requests()
	s.cluster()
	s.quorum()
	s.setAside()
	s.audit()
	if c.Broker != nil {
		s.disks()
		s.topics()
		s.groups(ctx)
		s.partitions()
		s.clients()
	}
	s.Gauge("gregor_metrics_dropped_series", "Series that this page lacks because of metrics.max.series.").Int("", int64(s.dropped))
}

func number(n int32) string { return strconv.Itoa(int(n)) }
