package owner

import (
	"context"
	"errors"
	"fmt"
	"time"

	"gregor/internal/protocol/ident"
	"gregor/internal/storage/objstore"
	"gregor/internal/tiered/catalog"
)

// leaveTimeout is the longest that the store and the catalog may delay the stop of a broker.
const leaveTimeout = time.Second

// Tokens writes and finds ownership tokens in the catalog.
type Tokens interface {
	// NewToken appends a new token, and returns once it is committed.
	NewToken(context.Context) (catalog.Token, error)
	HasToken(context.Context, catalog.Token) (bool, error)
	// Changes returns a number that rises when the segments of the cluster change.
	Changes() int64
}

// draft is a new ownership token that is committed to __remote_log_metadata, but may not be in the
// store's ownership object yet. If writing that object fails, the retry reuses the token, so that
// the topic does not grow with each attempt. The draft is discarded when the object changes,
// because a token must be newer than the version that it replaces.
type draft struct {
	token   catalog.Token
	version string
	// changes is the counter of segment changes (Tokens.Changes) just before the token was created.
	changes int64
}

// withNewToken returns the next version of the store's ownership object. That version has a new
// token, and answers all processes that have asked for write access.
//
// The token is committed to __remote_log_metadata before the caller writes the object. In the
// opposite order, a crash could leave the object with a token that this cluster lacks. The cluster
// would then be mistaken for a clone.
func (g *Guard) withNewToken(ctx context.Context, d *draft, claim Claim) (Claim, error) {
	if d.token.IsZero() || d.version != claim.Version || !g.catalogHas(ctx, d.token) {
		changes := g.Tokens.Changes()
		token, err := g.Tokens.NewToken(ctx)
		if err != nil {
			return Claim{}, fmt.Errorf("%w: this broker cannot write to %s: %v", ErrNotYet, ident.RemoteLogTopic, err)
		}
		*d = draft{token: token, version: claim.Version, changes: changes}
	}
	claim.Token = d.token
	claim.moved = time.Now()
	return claim.answered(g.Registered), nil
}

// catalogHas reports whether __remote_log_metadata still contains the ownership token, so that a
// broker that starts now would find it.
func (g *Guard) catalogHas(ctx context.Context, token catalog.Token) bool {
	ctx, cancel := context.WithTimeout(ctx, DefaultLease)
	defer cancel()
	has, err := g.Tokens.HasToken(ctx, token)
	return has && err == nil
}

// moveTokens keeps replacing the token in the store's ownership object, while this process may
// write to the store. The token names a record in __remote_log_metadata. A clone of this cluster
// lacks newer records, so a new token keeps it from taking over the store. The token is replaced in
// three cases:
//   - A clone has asked for write access, and was rejected. It could otherwise take over when this
//     cluster restarts.
//   - The remote segments have changed. A clone that lacks these changes must not take over.
//   - The token's record is lost. A process with write access is no clone, so it may repair that.
//
// An idle cluster keeps its token. Another goroutine answers requests for write access, so this
// cluster stays the owner even if this loop hangs.
func (g *Guard) moveTokens(ctx context.Context) {
	ticker := time.NewTicker(max(g.Lease, shortestPause))
	defer ticker.Stop()
	var d draft
	var seen catalog.Token
	// covered is the value of Tokens.Changes when the current token was created. A higher value
	// means that the segments have changed since.
	var covered int64
	wanted := false
	for {
		select {
		case <-ticker.C:
		case <-g.moveWanted:
			wanted = true
		case <-ctx.Done():
			return
		}
		claim, err := g.Current(ctx)
		if err != nil {
			continue
		}
		if claim.Token == d.token {
			covered = max(covered, d.changes) // our write succeeded, even if its response was lost
		} else if claim.Token != seen && !seen.IsZero() {
			// Another broker has just replaced the ownership token. Leave the segment changes so
			// far to that broker: only later changes make this one write a new token.
			covered = g.Tokens.Changes()
		}
		seen = claim.Token
		if !wanted && g.Tokens.Changes() == covered && g.catalogHas(ctx, seen) {
			continue
		}
		err = g.move(ctx, &d, func(now Claim) (Claim, bool) { return now, wanted || now.Token == seen })
		if err == nil {
			wanted = false
			covered = max(covered, d.changes)
		}
	}
}

// move reads the store's ownership object, passes it to the change callback, and writes the result
// with a new token. It does nothing if this process has lost its write access, or if the callback
// returns false.
func (g *Guard) move(ctx context.Context, d *draft, change func(Claim) (Claim, bool)) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	claim, err := Read(ctx, g.Store, g.Prefix)
	if err != nil || !g.mayWrite(claim, g.Cluster()) {
		return err
	}
	claim, isDue := change(claim)
	if !isDue {
		return nil
	}
	claim, err = g.withNewToken(ctx, d, claim)
	if err != nil {
		return err
	}
	return write(ctx, g.Store, g.Prefix, claim)
}

// Leave records in the store's ownership object that this process has stopped. After a restart, the
// broker can then write without waiting for this process to time out. Leave also replaces the
// ownership token, so that an earlier clone of the cluster cannot take over instead.
//
// Call Leave after Run has returned and after the last call of Allow. If Leave fails, the restarted
// broker merely has to wait.
func (g *Guard) Leave() {
	if last := g.last.Load(); last == nil || last.err != nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), leaveTimeout)
	defer cancel()
	isSelf := func(p Process) bool { return p == g.Self }
	var d draft
	for range changesPerDecision {
		err := g.move(ctx, &d, func(now Claim) (Claim, bool) { return now.withStopped(isSelf), true })
		if !errors.Is(err, objstore.ErrChanged) {
			return
		}
	}
}
