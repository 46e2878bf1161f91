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

// Tokens is the catalog as the guard sees it.
type Tokens interface {
	// NewToken returns when a new token is committed.
	NewToken(context.Context) (catalog.Token, error)
	HasToken(context.Context, catalog.Token) (bool, error)
	// Changes returns a number that rises when the segments of the cluster change.
	Changes() int64
}

// draft is a token that the catalog has, and the store maybe not. It is used again, so that a store which refuses writes does not make
// the catalog grow. It replaces only one version of the claim, so each token in the store was drawn after the version before it was written.
type draft struct {
	token   catalog.Token
	version string
	changes int64 // of the catalog, before the token
}

// withNewToken returns a claim with a new token and without applicants. The catalog has the token first, so a crash never leaves a
// cluster behind its own claim.
func (g *Guard) withNewToken(ctx context.Context, d *draft, claim Claim) (Claim, error) {
	if d.token.IsZero() || d.version != claim.Version || !g.canShow(ctx, d.token) {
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

// canShow reports whether a broker that starts now would find a token in the catalog.
func (g *Guard) canShow(ctx context.Context, token catalog.Token) bool {
	ctx, cancel := context.WithTimeout(ctx, DefaultLease)
	defer cancel()
	has, err := g.Tokens.HasToken(ctx, token)
	return has && err == nil
}

// moveTokens moves the token while this process is a writer:
//   - when it has refused an applicant, which is then behind, and does not take over at the next restart of this cluster;
//   - when the segments have changed, so that no copy takes over that does not know them;
//   - when the catalog has lost the token. A writer is no copy, whatever its catalog has lost.
//
// An idle cluster moves nothing. Applicants are answered on another goroutine, so a catalog that hangs does not cost the ownership.
func (g *Guard) moveTokens(ctx context.Context) {
	ticker := time.NewTicker(max(g.Lease, shortestPause))
	defer ticker.Stop()
	var d draft
	var seen catalog.Token
	var covered int64 // the changes that came before the token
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
			covered = max(covered, d.changes) // also if the answer of the store was lost
		} else if claim.Token != seen && !seen.IsZero() {
			covered = g.Tokens.Changes() // the broker that has moved it also looks after the changes since
		}
		seen = claim.Token
		if !wanted && g.Tokens.Changes() == covered && g.canShow(ctx, seen) {
			continue
		}
		err = g.move(ctx, &d, func(now Claim) (Claim, bool) { return now, wanted || now.Token == seen })
		if err == nil {
			wanted = false
			covered = max(covered, d.changes)
		}
	}
}

// move writes the result of change with a new token, if this process is still a writer and change returns true.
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

// Leave notes in the claim that this process has stopped, so that the next one need not wait for it. The token moves, so a copy that
// was taken while it ran cannot use that. Call it after Run has returned, when nobody calls Allow any more. A failure only costs the wait.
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
