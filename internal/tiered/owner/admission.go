package owner

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"gregor/internal/base/backoff"
	"gregor/internal/base/wake"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/objstore"
)

// A cluster and its clone never write at the same time, for these reasons:
//
//   - A process writes only within one lease after reading a claim that lists the process as a
//     writer and has no applicants.
//   - A writer admits only processes that are registered in its own metadata, and an admitted
//     process accepts only if its catalog contains the claim's token. So all writers belong to one
//     cluster.
//   - An applicant replaces the writers only after its application has gone unanswered for more
//     than a lease. By then the leases of all writers have expired. If a writer answers at the last
//     moment, the conditional write lets only one of the two changes succeed. mustOutwaitRival
//     covers stores without conditional writes.
//
// The new writer also creates a new token, which the other cluster's catalog lacks. So that
// cluster's former writers never apply again, even if they were only paused.

const (
	// changesPerDecision limits how often one call of Allow writes the claim.
	changesPerDecision = 3
	// takeoverTries is how often writeClaim attempts to store a claim with a new token.
	takeoverTries = 4
	// harmlessRefusals is how often a new process may be refused write access to the store before
	// that is reported. The brokers that decide may simply not have the new process in their
	// metadata yet.
	harmlessRefusals = 6
)

// admission is the state of a process that is requesting write access to the store.
type admission struct {
	past  Past
	owned Cluster // the cluster's identity when this process was last a writer

	silence         silence
	failedReadings  int
	draft           draft
	hasApplied      bool
	applications    int
	collisions      int // access requests that seemed to fail, if the store lacks conditional writes
	nextApplication time.Time
}

// decide reads the claim, and updates it until no further change is needed. It returns the last
// claim that it read, and the time at which that read began. The error is nil only if that claim
// allows this process to write.
func (g *Guard) decide(ctx context.Context, cluster Cluster) (Claim, time.Time, error) {
	var replaced string // version of the claim that the last write tried to replace
	var writeErr error
	for changes := 0; ; changes++ {
		began := time.Now()
		claim, err := g.readClaim(ctx)
		if err != nil {
			return claim, began, err
		}
		// A write may succeed although its response is lost, so only an unchanged version proves
		// that the write failed.
		if writeErr != nil && claim.Version == replaced {
			g.dropBallast(ctx)
			return claim, began, writeErr
		}
		if err := g.checkAdmission(ctx, claim, cluster); err != nil {
			return claim, began, err
		}
		if g.mayWrite(claim, cluster) && !claim.HasApplicants() {
			g.admission = admission{past: WasWriter, owned: cluster}
			return claim, began, nil
		}
		wanted, err := g.nextClaim(ctx, cluster, claim)
		if err != nil {
			return claim, began, err
		}
		if changes == changesPerDecision && claim.Version != replaced {
			return claim, began, ErrWaiting // other starting brokers keep changing the claim
		}
		if changes == changesPerDecision {
			return claim, began, fmt.Errorf("%w: %s in %s was written, but the store does not show that",
				ErrNotYet, g.Prefix+ClaimName, g.Store)
		}
		replaced = claim.Version
		writeErr = g.writeClaim(ctx, claim, wanted)
		g.noteWrite(claim, wanted, writeErr)
	}
}

// checkAdmission verifies that this process was granted write access by its own cluster, and not by
// a clone of the cluster. A clone made while this process was waiting also contains this process's
// registration. But the clone created a new ownership token when it took over the store, and this
// cluster's catalog lacks that token.
func (g *Guard) checkAdmission(ctx context.Context, claim Claim, cluster Cluster) error {
	a := &g.admission
	if !a.hasApplied || !g.mayWrite(claim, cluster) || claim.Token == a.draft.token {
		return nil
	}
	err := g.checkToken(ctx, claim)
	if errors.Is(err, ErrBehind) {
		a.past = WasReader
	}
	return err
}

// writeClaim replaces the claim old with wanted. If wanted has a new token, as in a takeover from
// unresponsive brokers, it retries failures immediately, because the wait for these brokers would
// otherwise start over. The write is conditional, so a retry cannot overwrite a late answer from
// them.
func (g *Guard) writeClaim(ctx context.Context, old, wanted Claim) (err error) {
	for range takeoverTries {
		err = write(ctx, g.Store, g.Prefix, wanted)
		if err == nil || errors.Is(err, objstore.ErrChanged) || wanted.Token == old.Token || objstore.LacksConditions(g.Store) {
			break
		}
	}
	return err
}

// readClaim reads the claim with a short timeout, which grows if the previous read was slow. So one
// hanging request does not keep this broker from answering other processes that request write
// access.
func (g *Guard) readClaim(ctx context.Context) (Claim, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*(DefaultLease+g.lastReadTook))
	defer cancel()
	began := time.Now()
	claim, err := Read(ctx, g.Store, g.Prefix)
	g.lastReadTook = time.Since(began)
	g.admission.silence.noteReading(began, err)
	if err != nil {
		g.admission.failedReadings++
	}
	return claim, err
}

// mustOutwaitRival reports whether this process must wait one lease and read the claim again before
// it writes.
//
// On a store without conditional writes, a delayed write can overwrite a claim that a rival process
// already relies on. The rival notices within one lease. A process that was allowed to write less
// than a lease ago need not wait, because no rival can complete its own waits in that time.
func (g *Guard) mustOutwaitRival() bool {
	last := g.last.Load()
	return objstore.LacksConditions(g.Store) &&
		(last == nil || last.err != nil || time.Since(last.expires) >= min(g.Lease, last.claim.Lease))
}

func (g *Guard) mayWrite(claim Claim, cluster Cluster) bool {
	return claim.Cluster == cluster && slices.Contains(claim.writers, g.Self)
}

func (g *Guard) noteWrite(old, wanted Claim, err error) {
	a := &g.admission
	if !errors.Is(err, objstore.ErrChanged) {
		// Restart the timeout for the current writers to respond. They need time to see the updated
		// claim, and if the store rejects writes, they cannot respond at all.
		a.silence.restart()
	}
	if err == nil && slices.Contains(wanted.applicants, g.Self) {
		a.applications++
		a.nextApplication = time.Now().Add(backoff.Doubled(firstPause, longestPause, a.applications))
	}
	// Pause before requesting write access again. On a store without conditional writes, a request
	// that was immediately answered or overwritten looks like a failed write. With immediate
	// retries the claim would always contain a pending request, which blocks all writers. The pause
	// is random, so that the requests do not collide again.
	if errors.Is(err, objstore.ErrChanged) && objstore.LacksConditions(g.Store) && slices.Contains(wanted.applicants, g.Self) {
		a.collisions++
		pause := backoff.Doubled(firstPause, longestPause, a.collisions)
		a.nextApplication = time.Now().Add(pause/2 + rand.N(pause/2))
	}
	isRefused := func(p Process) bool {
		return !slices.Contains(wanted.writers, p) && !slices.Contains(wanted.applicants, p)
	}
	if wanted.Token == old.Token && slices.ContainsFunc(old.applicants, isRefused) {
		wake.Up(g.moveWanted)
	}
}

// nextClaim returns the claim that this process should write next, or an error if it must not
// change the claim.
func (g *Guard) nextClaim(ctx context.Context, cluster Cluster, claim Claim) (Claim, error) {
	a := &g.admission
	switch {
	case claim.Free():
		return g.claimFreePrefix(ctx, cluster)
	case g.mayWrite(claim, cluster):
		return claim.answered(g.Registered), nil
	case g.mayWrite(claim, a.owned):
		// __remote_log_metadata was deleted and created again, as scripts that delete all topics
		// do. This process was a writer under the old topic id, so the claim belongs to its own
		// cluster.
		claim.Cluster = cluster
		claim.Since = time.Now()
		return g.withNewToken(ctx, &a.draft, claim)
	case claim.Cluster != cluster:
		a.past = WasReader
		return Claim{}, NotOwnedError(g.Store, g.Prefix, claim)
	}
	wanted, err := g.join(ctx, claim)
	if errors.Is(err, ErrBehind) {
		a.past = WasReader
	}
	return wanted, err
}

// checkToken returns ErrBehind if the claim has a token that this cluster's catalog lacks.
func (g *Guard) checkToken(ctx context.Context, claim Claim) error {
	if claim.Token.IsZero() {
		return nil
	}
	has, err := g.Tokens.HasToken(ctx, claim.Token)
	if err != nil {
		return fmt.Errorf("%w: this broker cannot read %s: %v", ErrNotYet, ident.RemoteLogTopic, err)
	}
	if !has {
		return BehindError(g.Store, g.Prefix, claim)
	}
	return nil
}

// join returns the claim with which this process tries to get write access. That claim either lists
// the process as an applicant for the current writers to admit, or replaces the writers if they
// have stopped or do not answer.
func (g *Guard) join(ctx context.Context, claim Claim) (Claim, error) {
	if err := g.checkToken(ctx, claim); err != nil {
		return Claim{}, err
	}
	a := &g.admission
	subject := claim.Version
	if claim.HasWriters() {
		// Time the wait from this process's request for access, and not from the claim's latest
		// version, which other applicants may change.
		subject = "the application"
		if !slices.Contains(claim.applicants, g.Self) {
			a.silence.restart()
			if time.Now().Before(a.nextApplication) {
				return Claim{}, g.notAdmittedError(claim)
			}
			a.hasApplied = true
			return claim.withApplicant(g.Self), nil
		}
	}
	if !a.silence.hasLasted(subject, claim.wait()) {
		return Claim{}, g.notAdmittedError(claim)
	}
	if g.MayResume != nil {
		if err := g.MayResume(ctx, claim, a.past, a.failedReadings); err != nil {
			return Claim{}, err
		}
	}
	return g.asOnlyWriter(ctx, claim)
}

// wait returns how long a new process must wait before it may take over from the writers listed in
// the claim.
func (c Claim) wait() time.Duration {
	if !c.HadWriters() {
		return c.Lease // a tool wrote the claim; the former owner's leases must expire
	}
	if c.HasWriters() {
		return answerTime(c.Lease)
	}
	return 0
}

func (g *Guard) notAdmittedError(claim Claim) error {
	if g.admission.applications > harmlessRefusals && claim.HasWriters() {
		return fmt.Errorf("%w: %s in %s lists %s; if one of them is of this cluster and cut off from the controllers, reconnect or stop it",
			errNotAdmitted, g.Prefix+ClaimName, g.Store, claim.describeWriters())
	}
	return ErrWaiting
}

func (g *Guard) claimFreePrefix(ctx context.Context, cluster Cluster) (Claim, error) {
	a := &g.admission
	wasUsed := a.past == WasReader
	if g.MayClaim != nil {
		hasSegments, err := g.MayClaim(ctx, cluster, a.past)
		if err != nil {
			return Claim{}, err
		}
		wasUsed = wasUsed || hasSegments
	}
	// The claim may have been deleted by mistake. Wait long enough for any running writers to
	// create it again.
	if wasUsed && a.past != WasWriter && !a.silence.hasLasted("no claim", answerTime(g.Lease)) {
		return Claim{}, ErrWaiting
	}
	return g.asOnlyWriter(ctx, Claim{Cluster: cluster, Since: time.Now()})
}

// asOnlyWriter returns the claim with a new token, with this process as a writer, and with all
// former writers marked as stopped.
func (g *Guard) asOnlyWriter(ctx context.Context, claim Claim) (Claim, error) {
	claim = claim.withStopped(func(Process) bool { return true }).withWriter(g.Self)
	claim.Lease = g.Lease
	return g.withNewToken(ctx, &g.admission.draft, claim)
}
