// Package collect reads the metrics of a node from its parts. They have the names that Strimzi's rules for the JMX exporter give to Kafka's,
// and those of kafka_exporter. What neither has begins with gregor_.
//
//	requests.go      requests and connections
//	cluster.go       the controller and the metadata log
//	partitions.go    topics, partitions and disks
//	upkeep.go        compaction, the scrub and damage
//	tiered.go        tiered storage
//	groups.go        groups and their lag; history.go: lag in seconds
//	transactions.go  transactions, and partitions in which one hangs
//	clients.go       what clients push
//	problems.go      what is wrong with the node; certificates.go: when its certificates expire
//	audit.go         the audit log
//	recent.go        averages and quantiles of the last minute
package collect

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"gregor/internal/auth/audit"
	"gregor/internal/base/metrics"
	"gregor/internal/base/timing"
	"gregor/internal/broker/telemetry"
	"gregor/internal/controller"
	"gregor/internal/coordinator/group"
	"gregor/internal/coordinator/share"
	"gregor/internal/coordinator/txn"
	"gregor/internal/metadata"
	"gregor/internal/network/server"
	"gregor/internal/protocol/ident"
	"gregor/internal/registry/store"
	"gregor/internal/storage/log/logdirs"
	"gregor/internal/storage/replica"
)

// Parts are the parts of a node.
type Parts struct {
	NodeID             int32
	MaxSeries          func() int
	MaxTransactionTime func() time.Duration // transaction.max.timeout.ms
	MetadataDisk       func() (Disk, bool)  // false if the metadata log is in a log directory of a broker, or in ZooKeeper
	SetAside           func() (directories int, bytes int64)
	Controller         *controller.Controller
	ControllerServer   *server.Server // nil without a controller listener
	Audit              *audit.Log     // nil: off
	Broker             *Broker        // nil if the node is no broker
}

// Disk is the space of the file system that has a directory.
type Disk struct {
	Dir         string
	Free, Total int64
}

// Broker has the parts that only brokers have.
type Broker struct {
	Address      func() string
	Server       *server.Server
	Replicas     *replica.Manager
	Dirs         *logdirs.Dirs
	Syncs        *timing.Histogram
	Groups       *group.Service
	Transactions *txn.Service
	Shares       *share.Manager
	Telemetry    *telemetry.Receiver
	Send         share.SendFunc
	Tiered       func() *TieredStats // returns nil without tiered storage
	Schemas      *store.Store
}

// Collector reads the metrics of a node. Calls of Collect must not overlap.
type Collector struct {
	Parts
	shrinks, expands, elections, unclean atomic.Int64

	recent recent
	ends   map[ident.TopicIDPartition]history
	open   openSince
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
	exported      exportedPartitions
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
	s.exported = newExportedPartitions(page)
	s.requests()
	s.cluster()
	s.quorum()
	s.diskSpace()
	s.setAside()
	s.audit()
	if c.Broker != nil {
		s.disks()
		s.compaction()
		s.scrubbing()
		s.topics()
		tiered := c.Broker.Tiered()
		if tiered != nil {
			s.tiered(tiered)
		}
		s.groups(ctx)
		s.transactions(ctx)
		s.partitions()
		if tiered != nil {
			s.tieredPartitions(tiered)
		}
		s.clients()
		s.schemas()
	}
	s.leaderlessPartitions()
	s.Gauge("gregor_metrics_dropped_series", "Series that this page lacks because of metrics.max.series.").Int("", int64(s.dropped))
}

// addSorted adds a series for each key, with the key as a label.
func addSorted(f *metrics.Family, label string, values map[string]int64) {
	for _, key := range slices.Sorted(maps.Keys(values)) {
		f.Int(metrics.Label(label, key), values[key])
	}
}

func number(n int32) string { return strconv.Itoa(int(n)) }
