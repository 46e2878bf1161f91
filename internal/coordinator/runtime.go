package coordinator

import (
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"gregor/internal/base/health"
)

// Options are the arguments of NewRuntime.
type Options[E, R any] struct {
	// New returns an empty state machine for one partition of the coordinator's topic.
	New func(partition int32) Machine[E, R]
	// MaxBatchBytes returns the maximum size of a record batch: max.message.bytes of the topic. The
	// records of several events share a batch up to that size. The records of a single event must
	// fit into one batch. Otherwise they cannot be written, and the partition's state is reloaded
	// from the log.
	MaxBatchBytes func() int
	// WriteTimeoutMs returns how long a reply waits for its records to be committed. After that the
	// client gets ErrTimeout.
	WriteTimeoutMs func() int64
	// Outbox receives the messages that the state machines send with [Effects.Send]. It is called
	// in the event loop, and must not block. It may be nil if they send nothing.
	Outbox func(partition, leaderEpoch int32, body R)
	Clock  Clock // defaults to SystemClock
	// WallClock returns the time for the timestamps of records. It defaults to Clock.Now.
	WallClock func() time.Time
	Logger    *slog.Logger // if nil, nothing is logged
}

// Runtime runs a [Shard], a state machine with its own event loop, for each partition of the
// coordinator's topic that this broker leads. It is safe for concurrent use.
type Runtime[E, R any] struct {
	options Options[E, R]
	jobs    *jobQueues

	mu     sync.Mutex
	shards map[int32]*Shard[E, R]
	// former keeps the stopped shard of each partition that this broker no longer leads. The
	// shard's goroutine may still be running, so Close and the partition's next shard must wait for
	// it.
	former map[int32]*Shard[E, R]
	closed bool
}

// Shards is a [Runtime] as a service keeps it in a field. Behind this interface, the generic code
// of the runtime is not compiled again in every package that uses the service.
type Shards[E, R any] interface {
	Elected(partition, leaderEpoch int32, log Log)
	Resigned(partition, leaderEpoch int32)
	Submit(partition int32, event E, done func(R, error))
	SubmitAll(partitions []int32, event func(int32) E, collect func(int32, R, error), done func())
	Broadcast(partitions []int32, event E, collect func(R, error), done func())
	Mark(partition int32, m Marker, done func(error))
	Partitions() []int32
	ReportProblems(topic string, report health.Report)
	Close()
}

// NewRuntime returns a runtime without partitions. The caller must call Close.
func NewRuntime[E, R any](o Options[E, R]) *Runtime[E, R] {
	if o.Clock == nil {
		o.Clock = SystemClock{}
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	return &Runtime[E, R]{
		options: o,
		jobs:    newJobQueues(),
		shards:  make(map[int32]*Shard[E, R]),
		former:  make(map[int32]*Shard[E, R]),
	}
}

// Elected makes this broker the coordinator for a partition that it leads in leaderEpoch. It loads
// the log in the background, and requests fail with ErrLoading meanwhile. It does nothing if the
// partition's coordinator already runs with this epoch or a newer one.
func (r *Runtime[E, R]) Elected(partition, leaderEpoch int32, log Log) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return
	}
	old := r.shards[partition]
	if old != nil && old.leaderEpoch >= leaderEpoch {
		return
	}
	if old == nil {
		old = r.former[partition]
	}
	r.shards[partition] = startShard(&r.options, r.jobs, partition, leaderEpoch, log, old)
	delete(r.former, partition)
}

// Resigned stops the shard of a partition, if its epoch is leaderEpoch or older. Pending requests
// get ErrNotCoordinator.
func (r *Runtime[E, R]) Resigned(partition, leaderEpoch int32) {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := r.shards[partition]
	if s == nil || s.leaderEpoch > leaderEpoch {
		return
	}
	delete(r.shards, partition)
	r.former[partition] = s
	s.stop()
}

// Submit passes an event to the state machine of a partition. The done callback receives the reply,
// or one of this package's errors. The callback runs exactly once, possibly before Submit returns,
// and must not block.
func (r *Runtime[E, R]) Submit(partition int32, event E, done func(R, error)) {
	r.submit(partition, submission[E, R]{event: event, done: done})
}

// SubmitAll is like Submit, but submits event(p) to each partition p. It passes the replies to
// collect, one call at a time, and calls done after the last reply. Neither may block.
func (r *Runtime[E, R]) SubmitAll(partitions []int32, event func(int32) E, collect func(int32, R, error), done func()) {
	if len(partitions) == 0 {
		done()
		return
	}
	var mu sync.Mutex
	left := len(partitions)
	for _, p := range partitions {
		r.Submit(p, event(p), func(reply R, err error) {
			mu.Lock()
			collect(p, reply, err)
			left--
			last := left == 0
			mu.Unlock()
			if last {
				done()
			}
		})
	}
}

// Broadcast is like SubmitAll, but submits the same event to each partition.
func (r *Runtime[E, R]) Broadcast(partitions []int32, event E, collect func(R, error), done func()) {
	same := func(int32) E { return event }
	r.SubmitAll(partitions, same, func(_ int32, reply R, err error) { collect(reply, err) }, done)
}

// Mark appends a transaction marker to a partition's log, and passes it to the partition's state
// machine. It calls done exactly once: with nil when the marker is committed, or with one of this
// package's errors, such as [Refused].
func (r *Runtime[E, R]) Mark(partition int32, m Marker, done func(error)) {
	r.submit(partition, submission[E, R]{marker: &m, done: func(_ R, err error) { done(err) }})
}

func (r *Runtime[E, R]) submit(partition int32, sub submission[E, R]) {
	r.mu.Lock()
	s := r.shards[partition]
	r.mu.Unlock()
	if s == nil {
		var none R
		sub.done(none, ErrNotCoordinator)
		return
	}
	s.accept(sub)
}

// Partitions returns the partitions that this broker coordinates, including those that are still
// loading. The order is arbitrary.
func (r *Runtime[E, R]) Partitions() []int32 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Collect(maps.Keys(r.shards))
}

// Close stops all shards and waits for their goroutines and jobs.
func (r *Runtime[E, R]) Close() {
	r.mu.Lock()
	r.closed = true
	all := slices.Collect(maps.Values(r.shards))
	all = slices.AppendSeq(all, maps.Values(r.former))
	clear(r.shards)
	clear(r.former)
	r.mu.Unlock()
	for _, s := range all {
		s.stop()
	}
	for _, s := range all {
		// This also waits for the partition's shards from earlier leader epochs, because a shard
		// ends only after its predecessors.
		<-s.ended
	}
	r.jobs.wait()
}
