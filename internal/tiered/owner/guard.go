package owner

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"gregor/internal/health"
	"gregor/internal/objstore"
)

// DefaultLease is the lease if the options have none.
const DefaultLease = 5 * time.Second

const (
	requestTimeout = 30 * time.Second
	// failureLease is how long a failure to read the claim is repeated to callers, so that they do not all ask a store that is down.
	failureLease = time.Second
)

// ErrClusterUnknown means that the broker cannot tell yet whose claim it would be.
var ErrClusterUnknown = errors.New("the topic __remote_log_metadata does not exist yet")

// Options are the settings of a Guard.
type Options struct {
	Store  objstore.Store
	Prefix string
	// Cluster returns who this cluster is. Its MetadataTopic is zero while that topic does not exist.
	Cluster func() Cluster
	// MayClaim returns why a free prefix must not be claimed: see [Evidence]. With nil it always is.
	MayClaim func(ctx context.Context, cluster Cluster) error
	// Needed reports whether a topic has tiered storage. With nil one always has.
	Needed func() bool
	Broker int32
	Lease  time.Duration // how long a reading of the claim is trusted; 0 is DefaultLease

	Log   *slog.Logger // may be nil
	Board *health.Board
}

// Guard tells a broker whether it may write and delete.
type Guard struct {
	Options
	turn  chan struct{} // holds a token while somebody reads the claim
	last  atomic.Pointer[verdict]
	owned Cluster // who this cluster was when it last owned the prefix; the token guards it
}

// verdict is the result of one reading of the claim.
type verdict struct {
	cluster Cluster
	since   time.Time // of the claim
	expires time.Time
	err     error
}

// New returns a Guard. It does no I/O and starts nothing.
func New(o Options) *Guard {
	o.Lease = cmp.Or(o.Lease, DefaultLease)
	if o.Needed == nil {
		o.Needed = func() bool { return true }
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	return &Guard{Options: o, turn: make(chan struct{}, 1)}
}

// Allow returns nil if this cluster may write and delete now. It claims a free prefix. Call it right before each write or deletion;
// it costs one request for each lease, however many call it.
//
// A reading counts from the moment at which it began, and at most for the lease in the claim. So a call that begins a lease after
// the claim was replaced is refused, whatever the settings and the clock of this broker are. A restore waits for that long.
func (g *Guard) Allow(ctx context.Context) error {
	asked := time.Now()
	cluster := g.Cluster()
	if cluster.MetadataTopic.IsZero() {
		return ErrClusterUnknown
	}
	if last := g.last.Load(); last.answers(cluster, asked) {
		return last.err
	}
	select {
	case g.turn <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	defer func() { <-g.turn }()

	last := g.last.Load()
	if last.answers(cluster, asked) {
		return last.err
	}
	next := g.read(ctx, cluster)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	g.last.Store(next)
	g.report(last, next)
	return next.err
}

// OwnerSince is Allow, and also returns the time of this cluster's claim.
func (g *Guard) OwnerSince(ctx context.Context) (time.Time, error) {
	if err := g.Allow(ctx); err != nil {
		return time.Time{}, err
	}
	last := g.last.Load()
	return last.since, last.err
}

func (v *verdict) answers(cluster Cluster, asked time.Time) bool {
	return v != nil && v.cluster == cluster && !asked.After(v.expires)
}

func (g *Guard) read(ctx context.Context, cluster Cluster) *verdict {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	began := time.Now()
	claim, err := Read(ctx, g.Store, g.Prefix)
	if err == nil && claim.Free() {
		claim, err = g.claim(ctx, cluster)
	}
	// This process has seen both topics, so the claim is its own cluster's. Scripts that delete all topics delete that one too.
	if err == nil && claim.Cluster != cluster && claim.Cluster == g.owned && !g.owned.MetadataTopic.IsZero() {
		claim, err = Replace(ctx, g.Store, g.Prefix, claim, cluster, g.Lease)
	}
	if err == nil && claim.Cluster != cluster {
		err = NotOwnedError(g.Store, g.Prefix, claim)
	}
	v := &verdict{cluster: cluster, since: claim.Since, err: err}
	if err == nil {
		g.owned = cluster
		v.expires = began.Add(min(g.Lease, claim.Lease))
	} else if errors.Is(err, ErrNotYet) {
		v.expires = time.Now().Add(min(g.Lease, firstPause))
	} else {
		v.expires = time.Now().Add(min(g.Lease, failureLease))
	}
	return v
}

func (g *Guard) claim(ctx context.Context, cluster Cluster) (Claim, error) {
	if g.MayClaim != nil {
		err := g.MayClaim(ctx, cluster)
		if err != nil {
			return Claim{}, err
		}
	}
	return Replace(ctx, g.Store, g.Prefix, Claim{}, cluster, g.Lease)
}

// report tells the board and the log whether the prefix is somebody else's. A store that fails says nothing about that.
func (g *Guard) report(last, next *verdict) {
	wasForeign := last != nil && isForeign(last.err)
	switch {
	case next.err == nil:
		g.Board.Clear(health.RemotePrefixNotOwned, "")
		if wasForeign {
			g.Log.Info("this cluster now owns its place in the remote store", "store", g.Store.String(), "prefix", g.Prefix)
		}
	case isForeign(next.err):
		g.Board.Set(health.RemotePrefixNotOwned, "", next.err.Error())
		if !wasForeign {
			g.Log.Error("this cluster does not own its place in the remote store, so it neither copies nor deletes there; "+
				"correct the address, or take the place over with gregor tiered restore or gregor tiered claim", "error", next.err)
		}
	}
}

func isForeign(err error) bool {
	return errors.Is(err, ErrNotOwner) || errors.Is(err, ErrUnreadable) || errors.Is(err, ErrOtherStore)
}

// IsRefusal reports whether an error of Allow means that the cluster is not the owner, rather than that the store has failed.
func IsRefusal(err error) bool {
	return isForeign(err) || errors.Is(err, ErrNotYet) || errors.Is(err, ErrClusterUnknown)
}
