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

// leaveTimeout limits how long [Guard.Leave] may delay a broker's shutdown.
const leaveTimeout = time.Second

// Tokens writes and finds ownership tokens. A token is a record in __remote_log_metadata with which
// a cluster proves that it owns the remote store.
type Tokens interface {
	// NewToken appends a new token, and returns once it is committed.
	NewToken(context.Context) (catalog.Token, error)
	HasToken(context.Context, catalog.Token) (bool, error)
	// Changes returns a counter that increases when the cluster's remote segments change.
	Changes() int64
}

// draft is a new token that is waiting to be written to the remote store's ownership object. A
// token names a record in __remote_log_metadata, and the draft's record is already committed.
//
// If the write to the store fails, the retry reuses the draft, so that the topic does not grow with
// each attempt. But if the ownership object has changed in between, a new draft is needed: a token
// must be newer than the object that it replaces.
type draft struct {
	token   catalog.Token
	version string
	// changes is the counter of segment changes (Tokens.Changes) just before the token was created.
	changes int64
}

// withNewToken returns new content for the remote store's ownership object. The content has a new
// token, and grants or refuses each pending request for write access.
//
// A token names a record in __remote_log_metadata, and only a cluster that has the record counts as
// the store's owner. So the record is committed here, before the caller writes the object. In the
// opposite order, a crash in between would lock this cluster out of its own store.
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

// catalogHas reports whether __remote_log_metadata still contains the record that the given
// ownership token refers to. A starting broker needs this record to prove that its cluster owns the
// remote store.
func (g *Guard) catalogHas(ctx context.Context, token catalog.Token) bool {
	ctx, cancel := context.WithTimeout(ctx, DefaultLease)
	defer cancel()
	has, err := g.Tokens.HasToken(ctx, token)
	return has && err == nil
}

// moveTokens keeps a clone of this cluster from taking over the remote store. The store's ownership
// object contains a token, which names a record in __remote_log_metadata. Only a cluster that has
// this record can take over, and a clone lacks all records written after the cloning.
//
// While this process may write to the store, moveTokens writes a new token in three cases:
//   - A clone has asked for write access, and was rejected. With the old token, the clone could
//     take over while this cluster restarts.
//   - The remote segments have changed. A clone that lacks these changes must not take over.
//   - This cluster has lost the record that the token names.
//
// This cluster stays the owner even if moveTokens hangs, because another goroutine answers the
// requests for write access.
func (g *Guard) moveTokens(ctx context.Context) {
	ticker := time.NewTicker(max(g.Lease, shortestPause))
	defer ticker.Stop()
	var d draft
	var seen catalog.Token
	// A new token is due once g.Tokens.Changes() > covered, which means that remote segments have
	// changed since the current token was created.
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
			// Another broker has just written a new ownership token to the remote store. Assume
			// that its token accounts for all changes to remote segments so far. This broker then
			// needs to write a token only after further changes.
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

// move rewrites the object that names the owner of the remote store. It reads the object, edits it
// with change(claim), and writes it back with a new token. It does nothing if the callback returns
// false, or if this process has lost its write access.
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

// Leave marks this process as stopped in the remote store's ownership object. After a restart, the
// broker can then write without waiting for this process to time out.
//
// A clone of the cluster, made earlier from copies of its disks, must not take over the store while
// the broker is down. So Leave writes a new ownership token, which the clone does not know.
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
