package store

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/base/turn"
	"gregor/internal/base/wake"
	"gregor/internal/registry"
	"gregor/internal/registry/subjects"
)

const (
	// lease is how long Store.Recent may serve its cached state without asking the topic's leader
	// again. It counts from the start of the read that produced the state.
	//
	// If a write must be visible on all brokers, the response to the client is delayed by one
	// lease. By then, every state that was cached before the write has expired.
	lease = 20 * time.Millisecond
	// outageTimeout is how long reading the topic may fail or hang before Recent stops waiting, and
	// returns the last known state.
	outageTimeout = time.Second
	// firstLoadTimeout is how long Store.Recent waits for the schemas topic to be loaded after
	// startup. Callers therefore need no timeout of their own.
	firstLoadTimeout = 5 * time.Second
)

var errClosed = fmt.Errorf("%w: this registry is stopping", registry.ErrNoLeader)

// Options holds the settings and dependencies of a Store. Problems may be nil.
type Options struct {
	NodeID int32
	Topic  string
	// Group is the consumer group in which other schema registries, such as Confluent's, elect
	// their leader.
	Group           string
	UnrelatedGroups []string // the groups of registries that use other topics

	Cluster Cluster
	// AwaitMetadata returns when the controller has confirmed that the broker's metadata is
	// current. It is called only while NodeID leads the topic, so a registry outside a broker
	// leaves it nil.
	AwaitMetadata func(context.Context) error
	Problems      *health.Board
	Logger        *slog.Logger
}

// Store reads and writes the schemas topic for one broker. It is safe for concurrent use.
type Store struct {
	o       Options
	ctx     context.Context
	stop    context.CancelFunc
	start   sync.Once
	running sync.WaitGroup

	wanted chan struct{} // signals that a caller is waiting for a new read of the topic
	rounds atomic.Uint64 // the number of rounds (reads up to the topic's end) started so far
	view   atomic.Pointer[view]
	// pending describes the current attempt to read the schemas topic, including its retries. It is
	// nil once the read has succeeded.
	pending atomic.Pointer[pendingRound]
	// lastRound is when the last read of the topic started. Only the reading goroutine uses it.
	lastRound time.Time

	// writing serializes this broker's writes to the schemas topic. The topic's leader lets brokers
	// write in turn. The lock is held while waiting for this broker's turn, and during the write.
	writing turn.Mutex
	saved   atomic.Pointer[savedIDs]
}

// view is the immutable result of reading the schemas topic up to its high watermark. Its state
// contains everything that was committed when the read began.
type view struct {
	state      *subjects.State // nil until the topic has been read
	leadership Leadership
	end        int64 // state reflects all records below this offset
	// hasOtherWriter is true if another program has written to the topic, so another schema
	// registry may be active.
	hasOtherWriter bool
	round          uint64
	began          time.Time
	replaced       chan struct{} // closed when there is a newer view
}

// pendingRound describes a read of the schemas topic that has not succeeded yet.
type pendingRound struct {
	since time.Time
	cause error // the error of the last attempt; nil during the first attempt
}

// New returns a Store that has not started.
func New(o Options) *Store {
	s := &Store{o: o, wanted: make(chan struct{}, 1)}
	s.ctx, s.stop = context.WithCancel(context.Background())
	s.view.Store(&view{replaced: make(chan struct{})})
	s.saved.Store(&savedIDs{byContext: map[string]int32{}})
	return s
}

// Start begins to read the topic in the background. Further calls do nothing.
func (s *Store) Start() {
	s.start.Do(func() {
		s.running.Go(s.run)
		s.running.Go(s.keepSavingIDs)
	})
}

// Close cancels all running calls, and waits for the store's goroutines to exit.
func (s *Store) Close() {
	s.stop()
	s.start.Do(func() {}) // prevents a later Start from starting goroutines
	s.running.Wait()
}

// Known returns the registry's state as last read from the schemas topic, or nil if the topic has
// not been read yet. It calls Start, and never blocks.
func (s *Store) Known() *subjects.State {
	s.Start()
	return s.view.Load().state
}

// Counts returns the sizes of the last state that was read. loaded is false if no state has been
// read yet. Counts does not start the store.
func (s *Store) Counts() (counts subjects.Counts, loaded bool) {
	state := s.view.Load().state
	if state == nil {
		return counts, false
	}
	return state.Counts(), true
}

// Current returns a state with every write that any broker has acknowledged before the call.
func (s *Store) Current(ctx context.Context) (*subjects.State, error) {
	v, err := s.nextView(ctx)
	return v.state, err
}

// Recent returns the registry's state, usually without waiting. Unlike the result of Current, it
// may lack schema ids that were just registered. While the leader of the schemas topic is
// unreachable, it returns the last known state.
func (s *Store) Recent(ctx context.Context) (*subjects.State, error) {
	v := s.view.Load()
	if v.state == nil {
		ctx, cancel := context.WithTimeout(ctx, firstLoadTimeout)
		defer cancel()
		return s.Current(ctx)
	}
	age := time.Since(v.began)
	if age >= lease/2 {
		// Refresh early, so that under load the next view is ready before this view expires.
		wake.Up(s.wanted)
	}
	if age < lease {
		return v.state, nil
	}
	_, _ = s.awaitView(ctx, s.outage) // on failure, fall back to the last known state
	return s.view.Load().state, nil
}

// outage returns a channel that fires when reading has failed or hung for outageTimeout.
func (s *Store) outage() <-chan time.Time {
	timeout := outageTimeout
	if pending := s.pending.Load(); pending != nil {
		timeout -= time.Since(pending.since)
	}
	return time.After(timeout)
}

// nextView requests a fresh read of the schemas topic, and waits for the resulting state. A read
// that is already running is not enough, because it may miss a write that was acknowledged just
// before this call.
func (s *Store) nextView(ctx context.Context) (view, error) {
	return s.awaitView(ctx, func() <-chan time.Time { return nil })
}

// awaitView is nextView with a time limit. The running read and the fresh one each get their own
// limit, because a distant leader needs a round trip for each.
func (s *Store) awaitView(ctx context.Context, limit func() <-chan time.Time) (view, error) {
	begun := s.rounds.Load()
	s.Start()
	wake.Up(s.wanted)
	for {
		v := s.view.Load()
		if v.round > begun {
			return *v, nil
		}
		select {
		case <-v.replaced:
		case <-s.ctx.Done():
			return view{}, errClosed
		case <-limit():
			return view{}, s.whyNoView()
		case <-ctx.Done():
			return view{}, s.whyNoView()
		}
	}
}

func (s *Store) whyNoView() error {
	if pending := s.pending.Load(); pending != nil && pending.cause != nil {
		return fmt.Errorf("%w: %v", registry.ErrNoLeader, pending.cause)
	}
	return fmt.Errorf("%w: this registry is still reading %s; try again", registry.ErrTimeout, s.o.Topic)
}
