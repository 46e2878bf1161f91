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

// A clone is a cluster that was started from copies of another cluster's directories. The clone and
// the original must never write to the remote store at the same time.
//
// One object in the store, the claim, controls access. It lists the processes that may write
// (writers) and those that ask to (applicants). It also has a token, which identifies a record in
// the owning cluster's __remote_log_metadata. The rules are:
//
//   - A process may write only after reading a claim that lists it as a writer and has no
//     applicants. That permission lasts for a fixed time, the lease.
//   - A writer admits an applicant only if the applicant is registered in the writer's cluster. The
//     applicant accepts only if its own cluster has the token's record. So all writers belong to
//     one cluster.
//   - An applicant replaces the writers only if they have not answered for more than a lease. By
//     then their permissions have expired.
//   - A writer's late answer can race with a takeover. Both update the claim with a conditional
//     write, so only one succeeds. On a store without conditional writes, an extra wait settles the
//     race (see mustOutwaitRival).
//
// An applicant that takes over creates a new token. The former writers' cluster lacks the new
// token's record, so they never apply again, even if they were only paused.

const (
	// changesPerDecision limits how often one call of Guard.Allow writes gregor/owner.json.
	changesPerDecision = 3
	// takeoverTries is the number of attempts to write gregor/owner.json when this process takes
	// over the remote store.
	takeoverTries = 4
	// harmlessRefusals is the number of times that a new process may be refused write access to the
	// remote store before a problem is reported. Access is granted by the brokers that already have
	// it, and their metadata may not show the new process yet.
	harmlessRefusals = 6
)

// admission is the state of a process that is requesting write access to the store.
type admission struct {
	past  Past
	owned Cluster // the cluster's identity when this process last had write access

	silence      silence
	draft        draft
	hasApplied   bool
	applications int
	// collisions counts this process's requests for write access that conflicted with another
	// process's write. It is used only for stores without conditional writes.
	collisions      int
	nextApplication time.Time
}

// decide returns a nil error only if this process may write to the remote store. It reads
// gregor/owner.json from the store, and updates that object if necessary, for example to request
// write access. It also returns the content that it read last, and the time at which that read
// began.
func (g *Guard) decide(ctx context.Context, cluster Cluster) (Claim, time.Time, error) {
	var replaced string // the object version that the last write tried to replace
	var writeErr error
	for changes := 0; ; changes++ {
		began := time.Now()
		claim, err := g.readClaim(ctx)
		if err != nil {
			return claim, began, err
		}
		// A write can return an error and still succeed, if its response was lost. So return the
		// error only if gregor/owner.json still has its old version.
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
			// Other brokers are starting, and keep rewriting gregor/owner.json.
			return claim, began, ErrWaiting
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

// checkAdmission verifies that this process got its write access to the remote store from its own
// cluster, and not from a clone.
//
// A clone is a cluster started from copies of this cluster's disks. The clone's metadata may list
// this process as a broker, so a clone that owns the store might grant it access. But
// gregor/owner.json then refers to a record that only the clone's __remote_log_metadata has. So
// checkAdmission looks for that record in this cluster.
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

// writeClaim replaces gregor/owner.json with the wanted content.
//
// It retries a failed write only if wanted.Token is new, as it is when this process takes over the
// store. Before a takeover, the process waits a long time for the previous brokers to answer, and
// an error would restart that wait. Only conditional writes are retried, so a retry cannot
// overwrite a late answer from those brokers.
func (g *Guard) writeClaim(ctx context.Context, old, wanted Claim) (err error) {
	for range takeoverTries {
		err = write(ctx, g.Store, g.Prefix, wanted)
		if err == nil || errors.Is(err, objstore.ErrChanged) || wanted.Token == old.Token || objstore.LacksConditions(g.Store) {
			break
		}
	}
	return err
}

// mustOutwaitRival reports whether this process must wait, and then check its write access again,
// before it writes to the remote store.
//
// A process gets access by adding itself to gregor/owner.json. If the store lacks conditional
// writes, this process might have overwritten the entry of another process. That process keeps
// using the store until it rereads the object, which it must do within a fixed time, the lease. So
// the wait lasts one lease.
//
// No wait is needed if this process had access less than a lease ago, because no other process can
// take over that fast.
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
		// This process has just tried to update gregor/owner.json. Restart the timer after which it
		// would take over the store from brokers that do not answer:
		//   - If the update succeeded, those brokers need time to see it.
		//   - If it failed, the store may be failing for everybody, so they may be unable to
		//     answer.
		a.silence.restart()
	}
	if err == nil && slices.Contains(wanted.applicants, g.Self) {
		a.applications++
		a.nextApplication = time.Now().Add(backoff.Doubled(firstPause, longestPause, a.applications))
	}
	// This process has tried to add its request for write access to gregor/owner.json, and got a
	// conflict. If the store lacks conditional writes, the request might have been stored anyway,
	// and then been answered or overwritten.
	//
	// So pause before asking again. While a request is pending, no broker may write to the store,
	// and immediate retries would block the brokers all the time. The pause is random, so that the
	// requests of two processes do not collide again.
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

// nextClaim returns the content that this process should write to gregor/owner.json next. It
// returns an error if this process must not change that object.
func (g *Guard) nextClaim(ctx context.Context, cluster Cluster, claim Claim) (Claim, error) {
	a := &g.admission
	switch {
	case claim.Free():
		return g.claimFreePrefix(ctx, cluster)
	case g.mayWrite(claim, cluster):
		return claim.answered(g.Registered), nil
	case g.mayWrite(claim, a.owned):
		// gregor/owner.json identifies the owning cluster partly by the topic id of
		// __remote_log_metadata. That topic now has a new id, for example because a script has
		// deleted all topics. This process had write access under the old id, so the store still
		// belongs to this cluster. Record the new id.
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

// checkToken detects whether this cluster was started from an outdated copy of the owning cluster's
// disks. gregor/owner.json contains a token, which identifies a record in __remote_log_metadata.
// checkToken returns ErrBehind if this cluster lacks that record.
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

// join is called if this process lacks write access to the remote store. It returns the new content
// for gregor/owner.json, the object that lists the brokers with access. Normally it adds a request
// for access, which a listed broker must grant. If the listed brokers have stopped or do not
// answer, it replaces them with this process.
func (g *Guard) join(ctx context.Context, claim Claim) (Claim, error) {
	if err := g.checkToken(ctx, claim); err != nil {
		return Claim{}, err
	}
	a := &g.admission
	subject := claim.Version
	if claim.HasWriters() {
		// a.silence measures how long this process's request for write access has gone unanswered.
		// It restarts whenever hasLasted gets a different string. Pass a constant instead of
		// claim.Version, so that requests from other processes do not restart it.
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
		if err := g.MayResume(ctx, claim, a.past); err != nil {
			return Claim{}, err
		}
	}
	return g.asOnlyWriter(ctx, claim)
}

// wait returns how long a new process must wait before it may take over the remote store from the
// processes that had write access.
func (c Claim) wait() time.Duration {
	if !c.HadWriters() {
		// A tool has transferred the store to this cluster. Wait until the previous owner's brokers
		// have noticed that they lost access.
		return c.Lease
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
	// The store has been used, but gregor/owner.json is missing, perhaps deleted by mistake. Give
	// the brokers of the owning cluster time to recreate it.
	if wasUsed && a.past != WasWriter && !a.silence.hasLasted("no claim", answerTime(g.Lease)) {
		return Claim{}, ErrWaiting
	}
	return g.asOnlyWriter(ctx, Claim{Cluster: cluster, Since: time.Now()})
}

// asOnlyWriter returns the content of gregor/owner.json with which this process takes over the
// store. The result gives this process write access, and marks all previous writers as stopped.
func (g *Guard) asOnlyWriter(ctx context.Context, claim Claim) (Claim, error) {
	claim = claim.withStopped(func(Process) bool { return true }).withWriter(g.Self)
	claim.Lease = g.Lease
	return g.withNewToken(ctx, &g.admission.draft, claim)
}
