package owner

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/base/health"
	"gregor/internal/base/turn"
	"gregor/internal/storage/objstore"
)

// DefaultLease is the default of Options.Lease.
const DefaultLease = 5 * time.Second

const (
	requestTimeout = 30 * time.Second
	// failureLease is how long Allow caches an error, so that its callers do not flood a store that
	// is down.
	failureLease = time.Second
	// shortestPause limits the rate of requests to the store if Options.Lease is very short.
	shortestPause = 50 * time.Millisecond
)

// ErrClusterUnknown means that __remote_log_metadata does not exist yet. The cluster needs the id
// of that topic to identify itself as the owner of the remote store.
var ErrClusterUnknown = errors.New("the topic __remote_log_metadata does not exist yet")

// Options are the settings of a Guard.
type Options struct {
	Store  objstore.Store
	Prefix string
	// Cluster returns this cluster's identity. MetadataTopic is zero while __remote_log_metadata
	// does not exist.
	Cluster func() Cluster
	Self    Process
	// Registered reports whether a process is the currently registered incarnation of its broker.
	Registered func(Process) bool
	Tokens     Tokens
	// MayClaim decides whether this cluster may take an unowned key prefix in the remote store; see
	// [Evidence.MayClaim]. If it is nil, that is always allowed.
	MayClaim func(ctx context.Context, cluster Cluster, past Past) (hasSegments bool, err error)
	// MayResume decides whether this process may take over write access to the remote store from
	// broker processes that have stopped; see [Evidence.MayResume]. It may be nil.
	MayResume func(ctx context.Context, claim Claim, past Past) error
	// Needed reports whether any topic uses tiered storage. If it is nil, true is assumed.
	Needed func() bool
	// Lease is how long gregor/owner.json is cached after a read. 0 means DefaultLease.
	Lease time.Duration

	Log   *slog.Logger // may be nil
	Board *health.Board
}

// Guard decides whether this broker may write and delete in the remote store. It reads and updates
// gregor/owner.json (see [Claim]), which names the cluster and the processes that may do so.
type Guard struct {
	Options
	// mu is held while a goroutine reads and updates gregor/owner.json in the remote store. It
	// guards the next four fields.
	mu           turn.Mutex
	admission    admission
	reported     refusal
	lastReadTook time.Duration
	extraReads   int // since the last successful read; see maxExtraReads

	last       atomic.Pointer[verdict]
	moveWanted chan struct{}
	hasBallast atomic.Bool
}

// verdict is the cached result of reading gregor/owner.json, the object that says who may write to
// the remote store.
type verdict struct {
	cluster Cluster
	claim   Claim
	expires time.Time
	err     error
}

// New returns a Guard. It does no I/O and starts nothing.
func New(o Options) *Guard {
	o.Lease = cmp.Or(o.Lease, DefaultLease)
	if o.Needed == nil {
		o.Needed = func() bool { return true }
	}
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	return &Guard{Options: o, moveWanted: make(chan struct{}, 1)}
}

// Run does the Guard's background work until ctx ends. It checks that the remote store works, and
// keeps this cluster's proof of ownership up to date (see moveTokens). It also answers other
// processes that ask for write access. If they got no answer, they could conclude that this process
// is dead.
func (g *Guard) Run(ctx context.Context) {
	var running sync.WaitGroup
	running.Go(func() {
		g.checkUntilPassed(ctx)
		g.keepBallast(ctx)
	})
	running.Go(func() { g.moveTokens(ctx) })
	for ctx.Err() == nil {
		err := g.Allow(ctx) // no need to log err: Allow has reported any refusal
		clock.Sleep(ctx, max(g.pauseAfter(err), shortestPause))
	}
	running.Wait()
}

// pauseAfter returns how long Run sleeps after Allow has returned err.
func (g *Guard) pauseAfter(err error) time.Duration {
	last := g.last.Load()
	switch {
	case last == nil || errors.Is(err, ErrClusterUnknown):
		return firstPause
	case err == nil || errors.Is(err, ErrWaiting):
		return time.Until(last.expires) + time.Millisecond
	case IsRefusal(err) && last.claim.Free():
		// The key prefix in the remote store has no owner, but this cluster was not allowed to take
		// it. Retry less often, because each attempt lists the store's objects, which is expensive.
		return 6 * g.Lease
	}
	return g.Lease
}

// Allow returns nil if this process may now write and delete in the remote store. It checks
// gregor/owner.json, which names the cluster that owns the key prefix. If there is no owner, this
// cluster becomes the owner. Call Allow immediately before each write or deletion.
//
// The result is cached for a period called the lease, which starts when Allow begins to read
// owner.json. A cluster that takes the prefix over for a restore waits for one lease, after which
// Allow is certain to fail in the old cluster. Both clusters know the maximum lease, because it is
// stored in owner.json.
func (g *Guard) Allow(ctx context.Context) error {
	asked := time.Now()
	cluster := g.Cluster()
	if cluster.MetadataTopic.IsZero() {
		return ErrClusterUnknown
	}
	if last := g.last.Load(); last.answers(cluster, asked) {
		return last.err
	}
	if err := g.mu.Lock(ctx); err != nil {
		return err
	}
	defer g.mu.Unlock()

	last := g.last.Load()
	if last.answers(cluster, asked) {
		return last.err
	}
	next := g.read(ctx, cluster)
	if next.err == nil && g.mustOutwaitRival() && clock.Sleep(ctx, max(g.Lease, next.claim.Lease)) {
		next = g.read(ctx, cluster)
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	g.last.Store(next)
	g.report(next.err)
	return next.err
}

// OwnerSince is like Allow, but also returns the time at which this cluster became the owner of its
// key prefix in the store.
func (g *Guard) OwnerSince(ctx context.Context) (time.Time, error) {
	claim, err := g.Current(ctx)
	return claim.Since, err
}

// Current checks write access as Allow does, and also returns the content of gregor/owner.json.
func (g *Guard) Current(ctx context.Context) (Claim, error) {
	if err := g.Allow(ctx); err != nil {
		return Claim{}, err
	}
	last := g.last.Load()
	return last.claim, last.err
}

func (v *verdict) answers(cluster Cluster, asked time.Time) bool {
	return v != nil && v.cluster == cluster && !asked.After(v.expires)
}

func (g *Guard) read(ctx context.Context, cluster Cluster) *verdict {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	claim, began, err := g.decide(ctx, cluster)
	v := &verdict{cluster: cluster, claim: claim, err: err}
	if err == nil {
		v.expires = began.Add(min(g.Lease, claim.Lease))
	} else if errors.Is(err, ErrNotYet) {
		v.expires = time.Now().Add(min(g.Lease, firstPause))
	} else {
		v.expires = time.Now().Add(min(g.Lease, failureLease))
	}
	return v
}
