package replica

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/logreport"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logdirs"
	"gregor/internal/storage/replica/fetcher"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// TopicConfig is the configuration of a topic for its partitions.
type TopicConfig struct {
	Log               *log.Config
	MinInSyncReplicas int // min.insync.replicas
	// SyncsOnlyCopy makes acks=all wait for a sync while the leader is alone in the ISR. The
	// sync runs in the background, so an Inline Manager cannot do that.
	SyncsOnlyCopy bool

	LeaderThrottled, FollowerThrottled Throttled

	// NoDownConversion is set if message.downconversion.enable is false.
	NoDownConversion bool

	// Restoring is set while the topic is being restored from the remote tier.
	Restoring bool
	// TierTimeout is remote.log.recovery.timeout.ms, the longest time that a new leader waits for
	// the remote tier (see [log.TierWait]). A negative value means no limit.
	TierTimeout time.Duration

	// Validation is set only if the topic's records must refer to a registered schema. The Manager
	// fills it in, even if the topic's other settings are invalid.
	Validation *metadata.Validation
}

// Options are the options of NewManager. Logger, OnLeader and OnResign may be nil.
type Options struct {
	NodeID int32
	Dirs   *logdirs.Dirs
	// TopicConfig builds a topic's complete configuration from the topic's overrides. If it returns
	// an error, the Manager logs the error, and deletes nothing from the topic's logs until there
	// is a valid configuration.
	TopicConfig func(topic string, overrides map[string]string) (TopicConfig, error)
	// SharedCleanup returns a topic's retention and cleanup settings, provided that they are the
	// same on all the given brokers. The result has the form of topic overrides. It is nil if the
	// settings may differ between the brokers. The function is optional.
	SharedCleanup func(image *metadata.Image, topic string, brokers []int32) map[string]string
	Logger        *slog.Logger

	// DiskTimeout limits how long Publish waits for a disk while it applies new metadata to the
	// replicas. Zero means no limit.
	DiskTimeout time.Duration
	// SeveralDisks says that the broker has more than one log directory. See [OnDisk].
	SeveralDisks bool

	// OnLeader is called when this broker begins to lead a partition in an epoch, and OnResign when
	// that epoch ends. The calls are ordered for one partition, and concurrent across partitions.
	// They must not block.
	//
	// The calls normally happen before Publish returns. If a slow disk delays them, Publish makes
	// an extra, early call of OnResign. So OnResign may be called twice for one epoch.
	OnLeader func(topic string, partition, epoch int32, p *Partition)
	OnResign func(topic string, partition, epoch int32)
	// SpansEpochs reports whether, for this topic, OnResign and OnLeader are skipped when the
	// leader epoch changes but the leader does not. A [CoordinatorLog] then stays valid too. A nil
	// function means false.
	SpansEpochs func(topic string) bool

	// Alter sends ISR changes to the active controller (KIP-497). It must call done exactly once,
	// on any goroutine, possibly before it returns. If Alter is nil, leaders propose no ISR
	// changes.
	Alter func(ctx context.Context, req *kmsg.AlterPartitionRequest, done func(*kmsg.AlterPartitionResponse, error))
	// AssignDirs reports to the active controller which log directories hold this broker's replicas
	// (KIP-858). It must call done exactly once, on any goroutine, possibly before it returns. The
	// field may be nil.
	AssignDirs func(ctx context.Context, req *kmsg.AssignReplicasToDirsRequest, done func(*kmsg.AssignReplicasToDirsResponse, error))
	// ReportLogs reports to the active controller how complete the logs of leaderless partitions
	// are. It must call done exactly once, on any goroutine, possibly before it returns. The field
	// may be nil.
	ReportLogs func(ctx context.Context, req *logreport.Request, done func(*logreport.Response, error))
	// Verify asks the transaction coordinator whether partitions belong to a producer's
	// transaction. If Verify is nil, transactional batches are not verified.
	//
	// It must call done exactly once, on any goroutine, possibly before it returns. It passes nil
	// if all partitions are valid. Otherwise it passes one error for each partition (a kerr error
	// or a connection error).
	Verify func(v Verification, done func(errs []error))
	// SettleDoubts is given open transactions whose commit or abort markers may have been lost. It
	// asks their coordinators for the outcomes, writes the missing markers, and calls done. It must
	// not block. The Manager passes unresolved transactions again in a later call. If SettleDoubts
	// is nil, no transaction is resolved.
	SettleDoubts func(doubts []*Doubt, done func())
	// Verified returns transaction.partition.verification.enable. A nil function means true.
	// Producers that use transaction version 2 are always verified.
	Verified func() bool
	// Nearest reports whether clients are sent to a replica in their own rack
	// (replica.selector.class). A nil function means false.
	Nearest func() bool
	// BrokerEpoch returns the epoch of this broker's registration. If it is nil or returns -1, the
	// epoch is unknown, and other nodes do not check it.
	BrokerEpoch func() int64
	// Connect opens a connection to the inter-broker listener of a broker. If Connect is nil, this
	// broker does not fetch from other brokers.
	Connect func(ctx context.Context, broker int32) (fetcher.Conn, error)
	// LagTime returns replica.lag.time.max.ms: how long a follower may lag before it leaves the
	// ISR. A nil function means 30 s.
	LagTime func() time.Duration
	// Fetching returns the settings of the fetchers. If it is nil, Kafka's defaults apply.
	Fetching func() fetcher.Config
	// Rates returns the replication throttles, and is read again by Reconfigure. If it is nil,
	// nothing is throttled.
	Rates func() Rates
	// Tier gives access to remote records. It is nil on a broker without tiered storage.
	Tier Tier
	// OnTiered is called when the result of [Manager.Tiered] changes, or when the role, log or
	// settings of a tiered replica change. Locks are held during the call, so it must only signal
	// another goroutine. It may be nil.
	OnTiered func()
	// OnTieredDeletion is called when a client has deleted records of a tiered partition. It must
	// not block, and may be nil.
	OnTieredDeletion func()
	Clock            func() time.Time // Clock defaults to time.Now.
	// Inline makes the Manager deterministic for simulations. It starts no goroutine or timer,
	// Publish does all work on the caller's goroutine, and the caller drives replication with Tick,
	// NextFetch and TakeFetched.
	Inline bool
}

// Manager holds all partitions of this broker. It follows the metadata as a [metadata.Publisher].
type Manager struct {
	o      Options
	logger *slog.Logger

	// The publishing mutex serializes Publish and Reconfigure. Only these two methods change
	// topics and byID.
	//
	// A holder of the publishing mutex waits at most Options.DiskTimeout for a disk, except in the
	// first call of Publish.
	publishing sync.Mutex
	workers    workers

	topics topicIndex[string]
	byID   topicIndex[metadata.UUID]

	current    atomic.Pointer[metadata.Image] // current is the most recently published image.
	proposals  proposals
	placements placements
	reports    reports
	throttles  throttles
	moves      moves
	preferred  preferredDirs
	repairs    repairs
	losses     losses
	trash      trash
	doubts     doubtQueue
	fetchers   *fetcher.Pool
	watched    watchedLeaders
	stalls     stalls
	tiered     tieredReplicas
	tierStarts tierStarts
	ticker     ticker
	// failures collects failed fetches, moves and controller requests for the health report.
	failures health.Recent
	// lastMirrored is the last result of parseMirrored.
	lastMirrored atomic.Pointer[parsedMirrored]

	// anyStaysOut is set if some follower may be keeping itself out of the ISR because its disk is
	// full.
	anyStaysOut atomic.Bool
}

var _ metadata.Publisher = (*Manager)(nil)

// NewManager returns a Manager that has no partitions until the first Publish. The caller must call
// Close.
func NewManager(o Options) *Manager {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Clock == nil {
		o.Clock = time.Now
	}
	m := &Manager{o: o, logger: o.Logger}
	m.tiered.set = make(map[*Partition]struct{})
	m.workers = workers{manager: m, last: map[ident.TopicPartition]*job{}, lanes: map[laneKey]*lane{}}
	m.start()
	return m
}

// Partition returns this broker's replica of a partition. If the partition exists but this broker
// has no replica of it, the error wraps ErrNotLeader.
func (m *Manager) Partition(topic string, partition int32) (*Partition, error) {
	if p := m.topics.get(topic).find(partition); p != nil {
		return p, nil
	}
	if image := m.current.Load(); image != nil && image.Partition(topic, partition) != nil {
		return nil, fmt.Errorf("%w: %s-%d", ErrNotLeader, topic, partition)
	}
	return nil, fmt.Errorf("%w: %s-%d", ErrUnknownPartition, topic, partition)
}

// PartitionByID is like Partition, but finds the topic by its id.
func (m *Manager) PartitionByID(id metadata.UUID, partition int32) (*Partition, error) {
	if p := m.byID.get(id).find(partition); p != nil {
		return p, nil
	}
	image := m.current.Load()
	if image == nil || image.TopicByID(id) == nil {
		return nil, fmt.Errorf("%w: %s", ErrUnknownTopicID, id)
	}
	if mt := image.TopicByID(id); partition >= 0 && int(partition) < len(mt.Partitions) {
		return nil, fmt.Errorf("%w: %s-%d", ErrNotLeader, mt.Name, partition)
	}
	return nil, fmt.Errorf("%w: %s-%d", ErrUnknownPartition, id, partition)
}

// All calls f for every partition, without holding a lock. The order is unspecified, except that
// with Options.Inline the partitions are sorted by name.
func (m *Manager) All(f func(*Partition)) {
	var all []*Partition
	for t := range m.topics.all() {
		for p := range t.replicas() {
			if p.begun.Load() {
				all = append(all, p)
			}
		}
	}
	if m.o.Inline { // Simulations need a repeatable order.
		slices.SortFunc(all, (*Partition).compare)
	}
	for _, p := range all {
		f(p)
	}
}
