// Package collect reads the metrics of a node from its parts, at the time of a scrape.
//
// The metrics are named as Kafka's metrics are under Strimzi's rules for the JMX exporter, or as in
// kafka_exporter. All other names begin with gregor_.
//
// The cost of a scrape is bounded. Series whose labels come from users, such as topics and groups,
// count against metrics.max.series, and metrics from a coordinator or leader that responds too
// slowly are omitted. Rates and ages are derived by comparing scrapes, so calls of
// [Collector.Collect] must not overlap.
package collect

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/auth/audit"
	"gregor/internal/backup/auto"
	"gregor/internal/base/metrics"
	"gregor/internal/base/timing"
	"gregor/internal/broker/telemetry"
	"gregor/internal/controller"
	"gregor/internal/coordinator/group"
	"gregor/internal/coordinator/share"
	"gregor/internal/coordinator/txn"
	"gregor/internal/metadata"
	"gregor/internal/mirror/service"
	"gregor/internal/network/server"
	"gregor/internal/protocol/lag"
	"gregor/internal/registry/store"
	"gregor/internal/storage/log/logdirs"
	"gregor/internal/storage/replica"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Parts are the parts of a node that metrics are read from.
type Parts struct {
	NodeID             int32
	MaxSeries          func() int
	MaxTransactionTime func() time.Duration // transaction.max.timeout.ms
	// MetadataDisk returns the disk space of the metadata directory. It returns false if the
	// metadata log is in a broker's log directory, or in ZooKeeper.
	MetadataDisk     func() (Disk, bool)
	SetAside         func() (directories int, bytes int64)
	Controller       *controller.Controller
	ControllerServer *server.Server // nil without a controller listener
	Audit            *audit.Log     // nil if the audit log is off
	Broker           *Broker        // nil if the node is not a broker
}

// Disk is the free and total space, in bytes, of the file system that contains Dir.
type Disk struct {
	Dir         string
	Free, Total int64
}

// Broker contains the sources of metrics that exist only on a broker.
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
	AnswerLag    func(*kmsg.ListOffsetsRequest) kmsg.Response
	Tiered       func() *TieredStats // returns nil without tiered storage
	Mirrors      func() []service.Stats
	Backup       func() *auto.Stats // returns nil without backup.url
	Schemas      *store.Store
}

// Collector reads the metrics of a node. Calls of Collect must not overlap.
type Collector struct {
	Parts
	shrinks, expands, elections, unclean atomic.Int64

	recent recent
	open   openSince

	meter        lag.Meter
	askedLeaders sync.Map // the ids of the brokers that owe an answer
}

// New returns a collector. The caller must subscribe it to metadata changes, as a
// [metadata.Publisher].
func New(p Parts) *Collector { return &Collector{Parts: p} }

// TakeBaseline reads the counters with which the first scrape compares its own, to get rates.
func (c *Collector) TakeBaseline() {
	c.recent.begin(time.Now())
	c.recent.growth(cpuSeconds, metrics.CPUSeconds())
	c.recent.growth(metadataRecords, float64(c.Controller.Status().EndOffset))
}

// scrape is the state of one call of Collect.
type scrape struct {
	*Collector
	*metrics.Page
	image         *metadata.Image
	now           time.Time
	room, dropped int
	exported      exportedPartitions
	// readOnlyCopies caches the results of isReadOnlyCopy. It is nil without mirrors.
	readOnlyCopies map[string]bool
}

// admit reserves room for series under metrics.max.series, and reports whether they fit. Only
// series with user-defined labels are limited; the totals of the node are always reported.
func (s *scrape) admit(series int) bool {
	if series > s.room {
		s.dropped += series
		return false
	}
	s.room -= series
	return true
}

// Collect adds the node's metrics to page. If metrics.max.series is reached, the series that are
// collected last are dropped.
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
		s.mirrors(c.Broker.Mirrors())
		s.backup(c.Broker.Backup())
		s.groups(ctx)
		s.transactions(ctx)
		s.partitions()
		if tiered != nil {
			s.tieredPartitions(tiered)
		}
		s.oldClients()
		s.clients()
		s.schemas()
	}
	s.leaderlessPartitions()
	s.refusals()
	s.Add("gregor_metrics_dropped_series").Int("", int64(s.dropped))
}

// addSorted adds a series for each key, with the key as a label.
func addSorted(f *metrics.Family, label string, values map[string]int64) {
	for _, key := range slices.Sorted(maps.Keys(values)) {
		f.Int(metrics.Label(label, key), values[key])
	}
}

func number(n int32) string { return strconv.Itoa(int(n)) }
