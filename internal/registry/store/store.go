package store

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/metadata"
	"gregor/internal/protocol/request"
	"gregor/internal/registry"
	"gregor/internal/registry/subjects"
)

const (
	// lease is how long Recent uses a state without asking the leader, from the beginning of its round. A write that Recent must not
	// miss is acknowledged this long after its commit. So when a client has the answer, every state without the write has expired.
	lease = 20 * time.Millisecond
	// outage is how long the leader may be silent before Recent stops waiting for it.
	outage = time.Second
	// firstLoad is how long Recent waits if there is no state yet. So its callers need no timer on their fast path.
	firstLoad = 5 * time.Second
)

var errClosed = fmt.Errorf("%w: this broker is stopping", registry.ErrNoLeader)

// Options are the settings of a Store, and the parts of a broker that it needs. Only Problems may be nil.
type Options struct {
	NodeID            int32
	Topic             string
	ReplicationFactor int16    // of a new topic
	Group             string   // in which other registries elect their writer
	UnrelatedGroups   []string // of registries that use other topics

	Image func() *metadata.Image
	// AwaitMetadata returns when the controller has confirmed that Image is current.
	AwaitMetadata func(context.Context) error
	Broker        func(id int32) Broker
	// Create and Allocate pass a request of the broker itself to the active controller.
	Create, Allocate request.Controller
	// CleanupPolicy returns the policy in force for the topic.
	CleanupPolicy func() ([]string, error)
	Problems      *health.Board
	Logger        *slog.Logger
}

// Store is safe for concurrent use.
type Store struct {
	o       Options
	ctx     context.Context
	stop    context.CancelFunc
	start   sync.Once
	running sync.WaitGroup

	wanted    chan struct{} // has a value if somebody waits for a round that has not begun
	rounds    atomic.Uint64 // that have begun
	view      atomic.Pointer[view]
	silence   atomic.Pointer[silence] // nil after a round has succeeded, until the next begins
	lastRound time.Time               // when it began; only the goroutine of the rounds uses it

	writing chan struct{} // has a value while a write of this broker has the turn, or waits for it
	saved   atomic.Pointer[savedIDs]
}

// view is the result of a round: a state with all that was committed when the round began. It is immutable.
type view struct {
	state          *subjects.State // nil before the first round
	leadership     Leadership
	end            int64 // the state has the records below this offset
	hasOtherWriter bool  // see reader
	round          uint64
	began          time.Time
	replaced       chan struct{} // closed when there is a newer view
}

// silence is a time in which rounds have begun, and none has succeeded.
type silence struct {
	since time.Time
	cause error // nil while the first of them runs
}

// New returns a Store that has not started.
func New(o Options) *Store {
	s := &Store{o: o, wanted: make(chan struct{}, 1), writing: make(chan struct{}, 1)}
	s.ctx, s.stop = context.WithCancel(context.Background())
	s.view.Store(&view{replaced: make(chan struct{})})
	s.saved.Store(&savedIDs{byContext: map[string]int32{}})
	return s
}

// Start begins to read the topic, unless it has begun. It does not wait.
func (s *Store) Start() {
	s.start.Do(func() {
		s.running.Go(s.run)
		s.running.Go(s.keepSavingIDs)
	})
}

// Close ends all calls, and waits for the reading.
func (s *Store) Close() {
	s.stop()
	s.start.Do(func() {}) // it must not start later
	s.running.Wait()
}

// Known returns the last state that was read, or nil before the first. It starts the store, and never waits.
func (s *Store) Known() *subjects.State {
	s.Start()
	return s.view.Load().state
}

// Counts returns the size of the last state, if there is one. It does not start the store.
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

// Recent is Current, except that the state may lack decisions with OnlyNewID. In an outage it is the last known state.
func (s *Store) Recent(ctx context.Context) (*subjects.State, error) {
	v := s.view.Load()
	if v.state == nil {
		ctx, cancel := context.WithTimeout(ctx, firstLoad)
		defer cancel()
		return s.Current(ctx)
	}
	age := time.Since(v.began)
	if age >= lease/2 {
		s.wantRound() // under load the next view is there before this one expires
	}
	if age < lease {
		return v.state, nil
	}
	patience := outage
	if silent := s.silence.Load(); silent != nil {
		patience -= time.Since(silent.since)
	}
	if patience > 0 {
		ctx, cancel := context.WithTimeout(ctx, patience)
		defer cancel()
		_, _ = s.nextView(ctx) // if it fails, the outage has begun
	}
	return s.view.Load().state, nil
}

// nextView waits for a round that begins after the call. One that is running may have asked the leader too early.
func (s *Store) nextView(ctx context.Context) (view, error) {
	begun := s.rounds.Load()
	s.Start()
	s.wantRound()
	for {
		v := s.view.Load()
		if v.round > begun {
			return *v, nil
		}
		select {
		case <-v.replaced:
		case <-s.ctx.Done():
			return view{}, errClosed
		case <-ctx.Done():
			return view{}, s.whyNoView()
		}
	}
}

func (s *Store) wantRound() {
	select {
	case s.wanted <- struct{}{}:
	default:
	}
}

func (s *Store) whyNoView() error {
	if silent := s.silence.Load(); silent != nil && silent.cause != nil {
		return fmt.Errorf("%w: %v", registry.ErrNoLeader, silent.cause)
	}
	return fmt.Errorf("%w: this broker is still reading %s; try again", registry.ErrTimeout, s.o.Topic)
}
