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

// draft is a token that is in the catalog, but possibly not yet in the claim. Retries reuse it, so
// that a store that rejects writes does not make the catalog grow. A draft is valid for only one
// version of the claim, so every new token in the claim was created after the previous version was
// written.
type draft struct {
	token   catalog.Token
	version string
	changes int64 // value of Tokens.Changes before the token was created
}

// withNewToken returns the claim with a new token, and with all applicants answered. The token is
// committed to the catalog before the caller writes the claim. In the opposite order, a crash would
// leave the cluster without its own token, like a clone.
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

// catalogHas reports whether a broker that starts now would find a token in the catalog.
func (g *Guard) catalogHas(ctx context.Context, token catalog.Token) bool {
	ctx, cancel := context.WithTimeout(ctx, DefaultLease)
	defer cancel()
	has, err := g.Tokens.HasToken(ctx, token)
	return has && err == nil
}

// moveTokens replaces the claim's token while this process is a writer. It does so in three cases:
//   - An applicant was rejected. The new token keeps that clone from taking over at the next
//     restart of this cluster.
//   - The segments have changed. A clone that lacks these changes must not take over.
//   - The catalog has lost the token. A running writer cannot be a clone, so it may repair the
//     claim.
//
// An idle cluster keeps its token. Another goroutine answers applicants, so an unresponsive catalog
// does not cost the ownership.
func (g *Guard) moveTokens(ctx context.Context) {
	ticker := time.NewTicker(max(g.Lease, shortestPause))
	defer ticker.Stop()
	var d draft
	var seen catalog.Token
	var covered int64 // number of catalog changes that precede the current token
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
			// Another broker wrote this token, and is responsible for the catalog changes until
			// now.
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

// move reads the claim, applies change, and writes the result with a new token. It does nothing if
// this process is no longer a writer, or if change returns false.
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

// Leave marks this process as stopped in the claim, so that the restarted broker can write without
// waiting for this process to time out. It also replaces the ownership token, so that an earlier
// clone of the cluster cannot do the same. Call Leave after Run has returned and after the last
// call of Allow. If Leave fails, the restarted broker merely has to wait.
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
