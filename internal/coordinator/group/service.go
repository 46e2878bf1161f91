package group

import (
	"log/slog"
	"sync/atomic"
	"time"

	"gregor/internal/coordinator"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Caller is the sender of a request.
type Caller struct {
	ClientID   string
	ClientHost string // in Java's format, such as "/127.0.0.1"
	Version    int16  // API version of the request

	// Principal is the authenticated user. Principal and Sees are only needed for subscriptions by
	// regular expression.
	Principal string
	// Sees reports whether the client may describe a topic. A nil Sees allows all topics. The
	// coordinator calls it outside the event loop, and caches the results. They must therefore
	// depend only on Principal, ClientHost and the ACLs.
	Sees func(topic string) bool

	// Mirror names the mirror that sends an OffsetCommit, if any. MirroredSinceMs is then above 0,
	// and is the time since which the topics of the commit have followed their source.
	Mirror          string
	MirroredSinceMs int64
}

// Config contains the broker settings that the group coordinator uses.
type Config struct {
	MinSessionTimeoutMs      int32 // group.min.session.timeout.ms
	MaxSessionTimeoutMs      int32 // group.max.session.timeout.ms
	InitialRebalanceDelayMs  int32 // group.initial.rebalance.delay.ms
	MaxSize                  int   // group.max.size
	OffsetMetadataMaxBytes   int   // offset.metadata.max.bytes
	OffsetsRetentionMs       int64 // offsets.retention.minutes, in milliseconds
	OffsetsRetentionCheckMs  int64 // offsets.retention.check.interval.ms
	OffsetsTopicPartitions   int32 // offsets.topic.num.partitions: used until the topic exists
	OffsetsTopicMaxBatchSize int   // max.message.bytes of __consumer_offsets
	CommitTimeoutMs          int64 // offsets.commit.timeout.ms
	OldOffsetValues          bool  // offsets.topic.value.version is 3

	Cluster *Cluster // nil only if there are no consumer, share or streams groups
}

// DefaultConfig returns Kafka's defaults.
func DefaultConfig() Config {
	return Config{
		MinSessionTimeoutMs:      6000,
		MaxSessionTimeoutMs:      1800000,
		InitialRebalanceDelayMs:  3000,
		MaxSize:                  1<<31 - 1,
		OffsetMetadataMaxBytes:   4096,
		OffsetsRetentionMs:       7 * 24 * 60 * 60 * 1000,
		OffsetsRetentionCheckMs:  10 * 60 * 1000,
		OffsetsTopicPartitions:   50,
		OffsetsTopicMaxBatchSize: 1048588,
		CommitTimeoutMs:          5000,
	}
}

// Options are the arguments of NewService.
type Options struct {
	Config func() Config     // returns the current configuration; called for each request, so it must be fast
	Clock  coordinator.Clock // defaults to the system clock
	// WallClock returns the time for timestamps that are stored or shown. It defaults to Clock.Now.
	WallClock func() time.Time
	Logger    *slog.Logger // if nil, nothing is logged
}

// Service coordinates the groups in the __consumer_offsets partitions that this broker leads. It is
// safe for concurrent use, and only Close blocks.
//
// A method that takes a done callback calls it exactly once, on any goroutine, possibly before the
// method returns. The callback must not block. The caller must not change the byte slices of a
// request until it is answered. The Service may keep the request's strings beyond that.
type Service struct {
	config     func() Config
	partitions atomic.Int32
	runtime    coordinator.Shards[Event, kmsg.Response]
	rebalances rebalanceCounts
}

// NewService starts a coordinator without partitions. The caller must call Close.
func NewService(o Options) *Service {
	s := &Service{config: o.Config, rebalances: newRebalanceCounts()}
	if s.config == nil {
		s.config = DefaultConfig
	}
	s.runtime = coordinator.NewRuntime(coordinator.Options[Event, kmsg.Response]{
		New: func(partition int32) coordinator.Machine[Event, kmsg.Response] {
			m := NewMachine(s.config, o.Logger)
			m.offsetsPartition = partition
			m.countRebalance = s.rebalances.add
			return m
		},
		MaxBatchBytes:  func() int { return s.config().OffsetsTopicMaxBatchSize },
		WriteTimeoutMs: func() int64 { return s.config().CommitTimeoutMs },
		Clock:          o.Clock,
		WallClock:      o.WallClock,
		Logger:         o.Logger,
	})
	return s
}

// Close drops all partitions. Pending requests get NOT_COORDINATOR. It waits for all goroutines.
func (s *Service) Close() { s.runtime.Close() }

// Elected must be called when this broker becomes leader of a partition of __consumer_offsets. The
// partition is loaded in the background.
func (s *Service) Elected(partition, epoch int32, log coordinator.Log) {
	s.runtime.Elected(partition, epoch, log)
}

// Resigned must be called when this broker is no longer the leader of a partition.
func (s *Service) Resigned(partition, epoch int32) { s.runtime.Resigned(partition, epoch) }

// SetPartitions sets the number of partitions of __consumer_offsets, or 0 if the topic does not
// exist.
func (s *Service) SetPartitions(n int32) { s.partitions.Store(n) }

// PartitionFor returns the partition of __consumer_offsets that stores a group.
func (s *Service) PartitionFor(group string) int32 {
	n := s.partitions.Load()
	if n <= 0 {
		n = max(1, s.config().OffsetsTopicPartitions)
	}
	return coordinator.PartitionOf(group, n)
}

// OnTopicsDeleted deletes the committed offsets of the named topics. The offsets of a topic in the
// trash are kept for its restore.
//
// Call it also after any other change to the trash, with no names.
func (s *Service) OnTopicsDeleted(names []string) {
	for _, p := range s.runtime.Partitions() {
		s.runtime.Submit(p, Event{DeletedTopics: names}, func(kmsg.Response, error) {})
	}
}
