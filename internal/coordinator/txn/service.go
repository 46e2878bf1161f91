package txn

import (
	"log/slog"
	"sync/atomic"
	"time"

	"gregor/internal/base/turn"
	"gregor/internal/coordinator"
	"gregor/internal/protocol/ident"
)

// Config contains the broker settings that the transaction coordinator uses.
type Config struct {
	MaxTimeoutMs     int32 // transaction.max.timeout.ms
	IDExpirationMs   int64 // transactional.id.expiration.ms
	AbortIntervalMs  int64 // transaction.abort.timed.out.transaction.cleanup.interval.ms
	ExpireIntervalMs int64 // transaction.remove.expired.transaction.cleanup.interval.ms
	Partitions       int32 // transaction.state.log.num.partitions: used until the topic exists
	MaxBatchBytes    int   // max.message.bytes of __transaction_state
	WriteTimeoutMs   int64 // request.timeout.ms
	// MarkerWaitMs is how long a request may wait for the markers of the producer's previous
	// transaction (add.partitions.to.txn.retry.backoff.max.ms). With 0 no request waits, as in
	// Kafka's coordinator.
	MarkerWaitMs       int64
	TransactionVersion int16 // finalized level of the feature transaction.version
}

// DefaultConfig returns Kafka's defaults.
func DefaultConfig() Config {
	return Config{
		MaxTimeoutMs:       15 * 60 * 1000,
		IDExpirationMs:     7 * 24 * 60 * 60 * 1000,
		AbortIntervalMs:    10_000,
		ExpireIntervalMs:   60 * 60 * 1000,
		Partitions:         50,
		MaxBatchBytes:      1048588,
		WriteTimeoutMs:     30_000,
		TransactionVersion: 2,
	}
}

// Options are the arguments of NewService. Config, ProducerID and Cluster are required.
type Options struct {
	Config func() Config // returns the current configuration; called for each request, so it must be fast
	// ProducerID calls done once with a new producer id, or with an error.
	ProducerID func(done func(id int64, err error))
	Cluster    Cluster
	Trash      Trash // if nil, every topic deletion is final
	// Stint identifies a partition's current, uninterrupted period in the metadata. For example,
	// the result changes when the topic is deleted and restored. The function must not block. If it
	// is nil, every partition's Stint is unknown.
	Stint func(ident.TopicPartition) Stint
	Clock coordinator.Clock // defaults to the system clock
	// WallClock returns the time for timestamps that are stored or shown. It defaults to Clock.Now.
	WallClock func() time.Time
	Logger    *slog.Logger // if nil, nothing is logged
}

// Service coordinates the transactions in the partitions of __transaction_state that this broker
// leads. All methods can be called from any goroutine. Only Close and ListMatching block.
//
// A method that takes a done callback calls it exactly once, in any goroutine, possibly before
// returning. The callback must not block.
type Service struct {
	config     func() Config
	producerID func(done func(id int64, err error))
	partitions atomic.Int32
	runtime    coordinator.Shards[Event, Reply]
	sender     *sender
	ended      [len(outcomeNames)]atomic.Int64

	matching turn.Mutex // held while ListMatching runs
}

// NewService starts a coordinator without partitions. The caller must call Close.
func NewService(o Options) *Service {
	if o.Clock == nil {
		o.Clock = coordinator.SystemClock{}
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Trash == nil {
		o.Trash = noTrash{}
	}
	s := &Service{config: o.Config, producerID: o.ProducerID}
	s.sender = newSender(o.Cluster, o.Clock, o.Logger, s.written)
	s.sender.trash = o.Trash
	s.runtime = coordinator.NewRuntime(coordinator.Options[Event, Reply]{
		New: func(int32) coordinator.Machine[Event, Reply] {
			m := NewMachine(s.config, o.Logger)
			m.countEnd = func(how outcome) { s.ended[how].Add(1) }
			m.holdsUpRestore = o.Trash.HoldsUpRestore
			if o.Stint != nil {
				m.presentStint = o.Stint
			}
			return m
		},
		MaxBatchBytes:  func() int { return s.config().MaxBatchBytes },
		WriteTimeoutMs: func() int64 { return s.config().WriteTimeoutMs },
		Outbox: func(partition, leaderEpoch int32, body Reply) {
			s.sender.send(partition, leaderEpoch, body.(*Markers))
		},
		Clock:     o.Clock,
		WallClock: o.WallClock,
		Logger:    o.Logger,
	})
	return s
}

// Close drops all partitions. Pending requests get NOT_COORDINATOR. It waits for all goroutines.
func (s *Service) Close() {
	s.sender.close()
	s.runtime.Close()
}

// Elected must be called when this broker becomes leader of a partition of __transaction_state. The
// partition is loaded in the background.
func (s *Service) Elected(partition, epoch int32, log coordinator.Log) {
	s.runtime.Elected(partition, epoch, log)
}

// Resigned must be called when this broker is no longer the leader of a partition. The next leader
// sends the remaining markers.
func (s *Service) Resigned(partition, epoch int32) {
	s.runtime.Resigned(partition, epoch)
	s.sender.drop(partition, epoch)
}

// SetPartitions sets the number of partitions of __transaction_state, or 0 if the topic does not
// exist.
func (s *Service) SetPartitions(n int32) { s.partitions.Store(n) }

// PartitionFor returns the partition of __transaction_state that stores a transactional id.
func (s *Service) PartitionFor(id string) int32 {
	n := s.partitions.Load()
	if n <= 0 {
		n = max(1, s.config().Partitions)
	}
	return coordinator.PartitionOf(id, n)
}

// LeadersChanged immediately retries all undelivered markers. It must be called when partition
// leaders change or topics are deleted.
func (s *Service) LeadersChanged() { s.sender.retryNow() }

// written tells the state machine of a __transaction_state partition that the markers of a
// transaction are written.
func (s *Service) written(partition int32, e *markersWritten, done func(error)) {
	s.runtime.Submit(partition, e, func(_ Reply, err error) { done(err) })
}
