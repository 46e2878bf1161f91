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

// Why two copies of a cluster never write at the same time:
//
//   - A process writes only within a lease of a reading that lists it as a writer, and has no applicant.
//   - A writer admits only processes that are registered in its own metadata, and these accept only if they have its token. So all
//     writers are in one cluster.
//   - An applicant replaces the writers only if its application has stood for more than a lease. All their readings have expired by
//     then. If a writer answers at the last moment, the store lets only one of the two changes succeed.
//     mustOutwaitRival has the rule for a store that cannot do that.
//
// The new writer draws a new token, which the former ones lack. So they never apply, also if they were only paused.

const (
	// changesPerDecision is how often one call of Allow changes the claim before it leaves the rest to the next.
	changesPerDecision = 3
	// takeoverTries is how many writes must fail in a row before the store counts as taking none.
	takeoverTries = 4
	// harmlessRefusals is how often the writers may refuse a process only because their metadata does not have it yet.
	harmlessRefusals = 6
)

// admission is what a process remembers on its way to becoming a writer.
type admission struct {
	past  Past
	owned Cluster // who this cluster was when the process last was a writer

	silence         silence
	failedReadings  int
	draft           draft
	hasApplied      bool
	applications    int
	collisions      int // applications that a store without conditions has not confirmed
	nextApplication time.Time
}

// decide reads the claim, and changes it until it needs no change. It returns the last reading and its beginning, and an error unless
// that lets this process write.
func (g *Guard) decide(ctx context.Context, cluster Cluster) (Claim, time.Time, error) {
	var replaced string // the version
	var writeErr error
	for changes := 0; ; changes++ {
		began := time.Now()
		claim, err := g.readClaim(ctx)
		if err != nil {
			return claim, began, err
		}
		// Only reading tells whether a write has failed: its answer may have been lost.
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
			return claim, began, ErrWaiting // many brokers start at once
		}
		if changes == changesPerDecision {
			return claim, began, fmt.Errorf("%w: %s in %s was written, but the store does not show that", ErrNotYet, g.Prefix+ClaimName, g.Store)
		}
		replaced = claim.Version
		writeErr = g.writeClaim(ctx, claim, wanted)
		g.noteWrite(claim, wanted, writeErr)
	}
}

// checkAdmission refuses an admission by a copy. One that was taken while this process waited has its registration too. But that copy
// has drawn a token when it replaced the writers, which this cluster lacks.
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

// writeClaim repeats the write of a new token at once if it fails, because the wait for the writers would begin anew. The condition
// keeps a repeated write from replacing their answer.
func (g *Guard) writeClaim(ctx context.Context, old, wanted Claim) (err error) {
	for range takeoverTries {
		err = write(ctx, g.Store, g.Prefix, wanted)
		if err == nil || errors.Is(err, objstore.ErrChanged) || wanted.Token == old.Token || objstore.LacksConditions(g.Store) {
			break
		}
	}
	return err
}

// readClaim gives up early unless the last reading was slow too, so that one request that hangs does not keep a writer silent.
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

// mustOutwaitRival reports whether a reading that lists this process counts only if the same holds a lease later.
//
// On a store without conditions, a slow write can replace a claim on which a rival already acts. The rival's readings expire within a
// lease. A process that could write less than a lease ago need not wait, because no rival gets through its own waits in that time.
func (g *Guard) mustOutwaitRival() bool {
	last := g.last.Load()
	return objstore.LacksConditions(g.Store) && (last == nil || last.err != nil || time.Since(last.expires) >= min(g.Lease, last.claim.Lease))
}

func (g *Guard) mayWrite(claim Claim, cluster Cluster) bool {
	return claim.Cluster == cluster && slices.Contains(claim.writers, g.Self)
}

func (g *Guard) noteWrite(old, wanted Claim, err error) {
	a := &g.admission
	if !errors.Is(err, objstore.ErrChanged) {
		a.silence.restart() // if the store takes no writes, the writers could not answer either
	}
	if err == nil && slices.Contains(wanted.applicants, g.Self) {
		a.applications++
		a.nextApplication = time.Now().Add(backoff.Doubled(firstPause, longestPause, a.applications))
	}
	// Without conditions, a write that was answered or replaced at once looks like one that has failed. If applicants repeated it
	// without a pause, no writer would ever see a claim without them. The pause is random, so that they do not collide again.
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

// nextClaim returns what this process must write in place of a claim, or why it must leave it alone.
func (g *Guard) nextClaim(ctx context.Context, cluster Cluster, claim Claim) (Claim, error) {
	a := &g.admission
	switch {
	case claim.Free():
		return g.claimFreePrefix(ctx, cluster)
	case g.mayWrite(claim, cluster):
		return claim.answered(g.Registered), nil
	case g.mayWrite(claim, a.owned):
		// This process has seen both topics, so the claim is its own cluster's. Scripts that delete all topics delete that one too.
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

// checkToken returns nil unless the cluster is behind a claim that names it.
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

// join applies to the writers, or replaces them if they have stopped.
func (g *Guard) join(ctx context.Context, claim Claim) (Claim, error) {
	if err := g.checkToken(ctx, claim); err != nil {
		return Claim{}, err
	}
	a := &g.admission
	subject := claim.Version
	if claim.HasWriters() {
		subject = "the application" // other applicants may change the version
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

// wait returns how long a process waits before it replaces the writers.
func (c Claim) wait() time.Duration {
	if !c.HadWriters() {
		return c.Lease // a tool has written the claim, and the former owner's readings must expire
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
	// Somebody may have deleted the claim. If its writers run, they write it again meanwhile.
	if wasUsed && a.past != WasWriter && !a.silence.hasLasted("no claim", answerTime(g.Lease)) {
		return Claim{}, ErrWaiting
	}
	return g.asOnlyWriter(ctx, Claim{Cluster: cluster, Since: time.Now()})
}

// asOnlyWriter returns a claim whose former writers count as stopped.
func (g *Guard) asOnlyWriter(ctx context.Context, claim Claim) (Claim, error) {
	claim = claim.withStopped(func(Process) bool { return true }).withWriter(g.Self)
	claim.Lease = g.Lease
	return g.withNewToken(ctx, &g.admission.draft, claim)
}
