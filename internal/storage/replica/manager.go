package replica

import (
	"context"
	"fmt"
	"iter"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/base/vfs"
	"gregor/internal/metadata"
	"gregor/internal/protocol/logreport"
	"gregor/internal/storage/log"
	"gregor/internal/storage/replica/fetcher"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// TopicConfig is the configuration of a topic for its partitions.
type TopicConfig struct {
	Log               *log.Config
	MinInSyncReplicas int // min.insync.replicas

	LeaderThrottled, FollowerThrottled Throttled

	// Restoring says that the topic is being restored from the remote tier: see tier_restore.go.
	Restoring bool
	// TierTimeout is remote.log.recovery.timeout.ms, which limits a [Wait]; negative: no limit.
	TierTimeout time.Duration

	// Validation is nil unless records must name a registered schema. The Manager sets it, also if other settings are invalid.
	Validation *metadata.Validation
}

// Logs holds the logs of this broker's partitions: [log.Dirs].
type Logs interface {
	Get(topic string, partition int32) *log.Log
	Create(topic string, id [16]byte, partition int32, dir [16]byte, c *log.Config) (*log.Log, error)
	Plan(name log.Name, wanted [16]byte) [16]byte
	Unplan(name log.Name)
	Watchdog(dir [16]byte) *vfs.Watchdog
	Delete(logs ...log.Name) error
	Abandon(names ...log.Name) error
	MarkStray(topic string, partition int32) error
	MarkStrays(names ...log.Name) error
	MoveToTrash(names ...log.Name) error
	SetTrash(t log.Trash)
	HasStray(topicID [16]byte, partition int32) bool
	PrepareReplacing(names ...log.Name)
	SetAside(name log.Name, reason string) error
	ReviewSetAside(rules log.AsideRules)
	Select(p log.Placement) error
	Restore(name log.Name, topicID [16]byte) error
	Missing(name log.Name, topicID [16]byte) bool
	DirMayBeMissing() bool
	RememberMissingDir()
	ForgetMissingDir()
	HasDir(id [16]byte) bool
	NotOpen() []log.Name
	All() iter.Seq[*log.Log]
	DirOf(l *log.Log) [16]byte
	Full() [][16]byte
	Exhausted() [][16]byte
	Offline() [][16]byte
	Future(topic string, partition int32) *log.Log
	CreateFuture(topic string, partition int32, dir [16]byte) (*log.Log, error)
	DeleteFuture(topic string, partition int32) error
	Promote(topic string, partition int32) (*log.Log, error)
	Damaged() []*log.Log
	Broken(topic string, partition int32) error
	RepairClosed(topic string, partition int32, damage log.Damage, records []byte) (more bool, err error)
	Reopen(topic string, partition int32) (*log.Log, error)
}

// Options are the options of NewManager. Logger, OnLeader and OnResign may be nil.
type Options struct {
	NodeID int32
	Dirs   Logs
	// TopicConfig returns a topic's configuration for its overrides. An error is logged, and nothing is deleted from
	// the topic's logs until there is a valid configuration.
	TopicConfig func(topic string, overrides map[string]string) (TopicConfig, error)
	// SharedCleanup returns the overrides that stand for a topic's cleanup on some brokers, or nil if these may differ. It may be nil.
	SharedCleanup func(image *metadata.Image, topic string, brokers []int32) map[string]string
	Logger        *slog.Logger

	// Patience is how long Publish waits for a disk; 0: without limit.
	Patience time.Duration
	// SeveralDisks says that the broker has more than one log directory. See [OnDisk].
	SeveralDisks bool

	// OnLeader is called for each leader epoch that begins here, OnResign for its end: in order for one partition, concurrently
	// for several, and before Publish returns. They must return soon. If the disk is behind, they come later, and Publish makes an
	// additional, early call of OnResign.
	OnLeader func(topic string, partition, epoch int32, p *Partition)
	OnResign func(topic string, partition, epoch int32)
	// SpansEpochs reports whether the leadership of a topic's partitions goes on when a new leader epoch has the same leader. Then
	// neither OnResign nor OnLeader is called, and a [CoordinatorLog] stays valid. nil: for no topic.
	SpansEpochs func(topic string) bool

	// Alter sends the active controller a change of ISRs (KIP-497). done is called exactly once, on any goroutine, perhaps
	// before Alter returns. nil: ISRs stay as in the metadata.
	Alter func(ctx context.Context, req *kmsg.AlterPartitionRequest, done func(*kmsg.AlterPartitionResponse, error))
	// AssignDirs tells the active controller which log directories hold this broker's replicas (KIP-858). done is called
	// like Alter's. nil: nobody is told.
	AssignDirs func(ctx context.Context, req *kmsg.AssignReplicasToDirsRequest, done func(*kmsg.AssignReplicasToDirsResponse, error))
	// ReportLogs tells the active controller how complete the logs of partitions without a leader are. done is called like
	// Alter's. nil: nobody is told.
	ReportLogs func(ctx context.Context, req *logreport.Request, done func(*logreport.Response, error))
	// Verify asks the coordinator of a transaction. done is called exactly once, on any goroutine, perhaps before Verify
	// returns, with an error for each partition (of kerr, or of the connection to the coordinator), or with nil if all are
	// valid. nil: transactional batches are not verified.
	Verify func(v Verification, done func(errs []error))
	// SettleDoubts asks the coordinators about transactions, and writes the markers that they call for. It must not block. Doubts that are
	// not settled when it calls done come again. nil: they stay.
	SettleDoubts func(doubts []*Doubt, done func())
	// Verified is transaction.partition.verification.enable; nil: true. Transactions version 2 is verified in any case.
	Verified func() bool
	// Nearest reports whether clients are sent to a replica in their own rack (replica.selector.class); nil: no.
	Nearest func() bool
	// BrokerEpoch returns the epoch of this broker's registration; nil or -1: unknown, and not checked.
	BrokerEpoch func() int64
	// Connect opens a connection to the inter-broker listener of a broker. nil: this broker does not fetch.
	Connect func(ctx context.Context, broker int32) (fetcher.Conn, error)
	// LagTime is replica.lag.time.max.ms: how long a follower may lag before it leaves the ISR. nil: 30 s.
	LagTime func() time.Duration
	// Fetching is how followers fetch; nil: Kafka's defaults.
	Fetching func() fetcher.Config
	// Rates returns the limits of replication; nil: none. Reconfigure applies changes.
	Rates func() Rates
	// Tier has the remote records; nil on a broker without tiered storage.
	Tier Tier
	// OnTiered is called when the list of [Manager.Tiered] has changed, or the role, the log or the settings of a replica in it. It is
	// called with locks held, so it must only wake somebody. It may be nil.
	OnTiered func()
	// OnTieredDeletion is called when a client has deleted records of a tiered partition. It must not block, and may be nil.
	OnTieredDeletion func()
	Clock            func() time.Time // nil: time.Now
	// Inline says that no goroutine and no timer is started: Publish does all work on the caller's goroutine, and the caller
	// runs followers and ISR changes with the methods of stepped.go. Simulations use it.
	Inline bool
}

// Manager holds all partitions of this broker. It follows the metadata as a [metadata.Publisher].
type Manager struct {
	o      Options
	logger *slog.Logger

	// publishing serializes Publish and Reconfigure. Only they change the fields under mu, so they may read them without mu.
	// After the first Publish, no holder waits for a disk for longer than Options.Patience.
	publishing sync.Mutex
	workers    workers

	mu     sync.RWMutex
	topics map[string]*topic
	byID   map[metadata.UUID]*topic

	current    atomic.Pointer[metadata.Image] // the one published last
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
	failures   health.Recent // of fetches, moves and requests to the controller

	// anyStaysOut is set if some follower may be keeping itself out of the ISR because its disk is full.
	anyStaysOut atomic.Bool
}

// topic is a topic of which this broker has at least one replica.
type topic struct {
	name       string
	id         metadata.UUID
	partitions []*Partition // by index; nil where there is no replica here
	config     *TopicConfig
	invalid    atomic.Pointer[error] // why config is not the one in the metadata; nil if it is
	traffic    Traffic
}

var _ metadata.Publisher = (*Manager)(nil)

// NewManager returns a manager without partitions; the first Publish gives it some. Close it.
func NewManager(o Options) *Manager {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Clock == nil {
		o.Clock = time.Now
	}
	m := &Manager{o: o, logger: o.Logger, topics: make(map[string]*topic), byID: make(map[metadata.UUID]*topic)}
	m.tiered.set = make(map[*Partition]struct{})
	m.workers = workers{manager: m, last: map[log.Name]*job{}, lanes: map[laneKey]*lane{}}
	m.start()
	return m
}

// Partition returns this broker's replica of a partition. ErrNotLeader means that only other brokers have replicas.
func (m *Manager) Partition(topic string, partition int32) (*Partition, error) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if p := m.topics[topic].find(partition); p != nil {
		return p, nil
	}
	if image := m.current.Load(); image != nil && image.Partition(topic, partition) != nil {
		return nil, fmt.Errorf("%w: %s-%d", ErrNotLeader, topic, partition)
	}
	return nil, fmt.Errorf("%w: %s-%d", ErrUnknownPartition, topic, partition)
}

// PartitionByID is Partition with the topic's id.
func (m *Manager) PartitionByID(id metadata.UUID, partition int32) (*Partition, error) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	t := m.byID[id]
	if p := t.find(partition); p != nil {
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

// All calls f with every partition, in no order (by name if Inline). It holds no lock.
func (m *Manager) All(f func(*Partition)) {
	m.mu.RLock()
	var all []*Partition
	for _, t := range m.topics {
		for _, p := range t.partitions {
			if p != nil && p.begun.Load() {
				all = append(all, p)
			}
		}
	}
	m.mu.RUnlock()
	if m.o.Inline { // the same order in every run
		slices.SortFunc(all, (*Partition).compare)
	}
	for _, p := range all {
		f(p)
	}
}

// find returns a replica that has had its first role, or nil.
func (t *topic) find(partition int32) *Partition {
	if p := t.at(partition); p != nil && p.begun.Load() {
		return p
	}
	return nil
}

func (t *topic) at(partition int32) *Partition {
	if t == nil || partition < 0 || int(partition) >= len(t.partitions) {
		return nil
	}
	return t.partitions[partition]
}
