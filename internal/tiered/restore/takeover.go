package restore

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/storage/objstore"
	"gregor/internal/tiered/backup"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/inventory"
	"gregor/internal/tiered/layout"
	"gregor/internal/tiered/owner"

	"github.com/twmb/franz-go/pkg/kerr"
)

const (
	// writeSlack is how late a running broker's periodic backup may be.
	writeSlack = 500 * time.Millisecond
	// Before it takes over a remote store, a cluster waits to see whether the current owner still
	// writes backups. longestSilence limits that wait. If a longer wait would be needed, the user
	// must confirm with --force that the owner has stopped.
	longestSilence = 10 * time.Minute
	// longestIntervalMs caps the backup interval that is read from a backup file, so that it cannot
	// overflow a time.Duration.
	longestIntervalMs = 365 * 24 * 3600 * 1000
)

// ErrOwnerRuns reports that a takeover was refused because the owner is still running.
var ErrOwnerRuns = errors.New("the cluster that owns the prefix still runs")

// Ownership describes the cluster that may write below a bucket prefix, as seen by another cluster
// that wants to take the prefix over.
type Ownership struct {
	Claim      owner.Claim
	Unreadable bool // the object that names the owner is damaged
	Ours       bool
	// Behind is true if this cluster has the same ids as the cluster that owns the remote store,
	// but an older state. Either this cluster was started from copies of the owner's disks, or it
	// has lost its newest data.
	Behind bool
	// LastSign is the last sign of life of the cluster that owns the remote store. It is the time
	// of that cluster's last backup, or else the time at which the cluster became the owner.
	LastSign time.Time
	// Silence is the remaining time to wait for a new backup from the owning cluster. If none
	// appears, that cluster counts as stopped.
	Silence time.Duration
}

// Sentence describes the ownership for the user.
func (o Ownership) Sentence() string {
	switch {
	case o.Ours:
		return "This cluster owns the prefix."
	case o.Unreadable:
		return "The object that names the owner of the prefix is damaged. Make sure that no other cluster uses the prefix."
	case o.Claim.Free():
		return "No cluster has claimed the prefix. Apache Kafka never does, so make sure that none uses it any longer."
	}
	sentence := fmt.Sprintf("Cluster %s owns the prefix, and last wrote to it at %s.",
		o.Claim.Cluster.ID, o.LastSign.UTC().Format(time.RFC3339))
	if o.Behind {
		sentence += " This cluster has the same ids, but is behind it: it is a copy, or has lost its newest state."
	}
	if o.Silence > 0 {
		sentence += " It may still run."
	}
	return sentence
}

// place combines a key prefix in the remote store with the cluster that wants to own it.
type place struct {
	store   objstore.Store
	prefix  string
	cluster owner.Cluster
	say     func(string)

	// check returns nil if the given content of owner.json names this cluster as the owner.
	check    func(context.Context, owner.Claim) error
	newToken func(context.Context) (catalog.Token, error)
}

func (r *restorer) place() place {
	return place{
		store:    r.bucket.Store(),
		prefix:   r.bucket.Prefix(),
		cluster:  r.catalog.Cluster,
		say:      r.Say,
		check:    func(ctx context.Context, claim owner.Claim) error { return r.catalog.CheckClaim(ctx, r.bucket, claim) },
		newToken: r.catalog.NewToken,
	}
}

func (r *restorer) noteTakeover(ctx context.Context, plan *Plan) error {
	o, err := r.place().ownership(ctx)
	switch {
	case err != nil:
		return err
	case o.Ours && r.ReadOnly:
		plan.obstacle("This cluster owns the prefix, so a read-only restore is not possible. Leave --read-only out.")
	case r.ReadOnly:
		plan.note("This cluster will only read the prefix. It copies no new records, and the owner's retention deletes what it serves.")
	case !o.Ours:
		plan.note("%s A restore takes it over; --read-only does not.", o.Sentence())
	}
	return nil
}

func (p place) ownership(ctx context.Context) (o Ownership, err error) {
	err = inventory.Retry(ctx, func() (err error) {
		o.Claim, err = owner.Read(ctx, p.store, p.prefix)
		if errors.Is(err, owner.ErrUnreadable) {
			return fmt.Errorf("%w: %w", layout.ErrCorrupt, err)
		}
		return err
	})
	o.Unreadable = errors.Is(err, owner.ErrUnreadable)
	if err != nil && !o.Unreadable {
		return o, err
	}
	if o.Claim.Cluster == p.cluster {
		err = p.check(ctx, o.Claim)
		o.Ours = err == nil
		o.Behind = errors.Is(err, owner.ErrBehind)
		if !o.Behind {
			return o, err
		}
	}
	_, clusters, err := backup.Read(ctx, p.store, p.prefix)
	if err != nil {
		return o, err
	}
	// Find the newest backup of the cluster that owns the remote store. Do not rely on owner.json
	// to identify that cluster, because the object may be damaged or missing. Only an owner writes
	// backups, so take the newest backup that this cluster has not written.
	o.LastSign = o.Claim.Since
	var interval time.Duration
	for _, c := range clusters {
		for _, f := range c.Files {
			if (o.Behind || c.MetadataTopic != p.cluster.MetadataTopic) && !f.At.Before(o.LastSign) {
				o.LastSign = f.At
				interval = time.Duration(min(f.IntervalMs, longestIntervalMs)) * time.Millisecond
			}
		}
	}
	if interval == 0 && !o.Claim.Free() {
		// The cluster that owns the store has written no backup yet. Its brokers check who the
		// owner is about once per Claim.Lease, so expect the first backup within that time.
		interval = o.Claim.Lease
	}
	if interval > 0 {
		silence := interval*3/2 + writeSlack
		o.Silence = min(max(silence-time.Since(o.LastSign), 0), silence)
	}
	return o, nil
}

// awaitStop returns nil if the cluster that owns the bucket prefix appears to have stopped, because
// it writes no more backups.
//
// A running cluster whose backups fail looks the same. So there is a second check if this cluster
// was started from copies of the owner's disks, because an operator can easily confuse the two.
// awaitStop then writes a request into the store, and fails if a broker of the owner answers it
// ([owner.Challenge]).
func (p place) awaitStop(ctx context.Context, o Ownership) error {
	err := p.awaitSilence(ctx, o)
	if err != nil || !o.Behind {
		return err
	}
	answer, err := p.challenge(ctx)
	if err == nil && answer != owner.Silent {
		return fmt.Errorf(
			"%w: its brokers answer in the store. Stop it first. With --force it loses the prefix, and can no longer copy or delete",
			ErrOwnerRuns)
	}
	return err
}

func (p place) challenge(ctx context.Context) (owner.Answer, error) {
	return inventory.RetryValue(ctx, func() (owner.Answer, error) { return owner.Challenge(ctx, p.store, p.prefix) })
}

// awaitSilence checks that the cluster that owns the bucket prefix has stopped. A running cluster
// writes backups periodically, so awaitSilence waits until the next one is overdue. It returns
// ErrOwnerRuns as soon as a new backup appears.
func (p place) awaitSilence(ctx context.Context, before Ownership) error {
	if before.Silence > longestSilence {
		return fmt.Errorf("cluster %s owns the prefix, and writes its backups so rarely that it takes %s to see whether it still runs. "+
			"Make sure that it has stopped, and add --force", before.Claim.Cluster.ID, before.Silence.Round(time.Minute))
	}
	if before.Silence > 2*time.Second {
		p.say(fmt.Sprintf("Waiting %s to see whether cluster %s still runs.", before.Silence.Round(time.Second), before.Claim.Cluster.ID))
	}
	deadline := time.Now().Add(before.Silence)
	for time.Now().Before(deadline) {
		if !clock.Sleep(ctx, min(before.Silence/10+time.Millisecond, time.Until(deadline))) {
			return ctx.Err()
		}
		now, err := p.ownership(ctx)
		if err != nil {
			return err
		}
		if now.LastSign.After(before.LastSign) {
			return fmt.Errorf(
				"%w: cluster %s has just written its backup. Stop it first. For a drill beside it, restore with --read-only. "+
					"With --force it loses the prefix, and can no longer copy or delete", ErrOwnerRuns, now.Claim.Cluster.ID)
		}
	}
	return nil
}

// takeOver makes this cluster the owner of the bucket prefix. It then waits until no broker of the
// former owner can begin another write or deletion. It reports whether the former owner may have
// changed the store during the call.
func (p place) takeOver(ctx context.Context, force bool) (changed bool, err error) {
	o, err := p.ownership(ctx)
	if err != nil {
		return false, err
	}
	// The former owner's brokers may take up to Claim.Lease to notice the takeover. Wait that long,
	// because until then they could delete a segment that the restore needs.
	//
	// If this cluster is already the owner, an earlier restore may have been interrupted during
	// this wait. Wait for the rest of the former owner's lease, which Claim.Lease still holds.
	wait := min(o.Claim.Lease-time.Since(o.Claim.Since), o.Claim.Lease)
	if !o.Ours {
		wait = o.Claim.Lease
		err = p.replace(ctx, o, force)
		if err != nil {
			return false, err
		}
		p.say("This cluster now owns the prefix.")
	}
	if wait > 0 && !clock.Sleep(ctx, wait) {
		return false, ctx.Err()
	}
	return !o.Ours || wait > 0, nil
}

func (p place) replace(ctx context.Context, o Ownership, force bool) error {
	if !force {
		err := p.awaitStop(ctx, o)
		if err != nil {
			return err
		}
	}
	// Once this cluster owns the remote store, its brokers write backups, which lack the topics
	// that are not restored yet. A later restore must know that these backups may be incomplete. So
	// write a marker object before taking ownership.
	err := p.mark(ctx, owner.RestoredName, "This cluster has taken the prefix over from another one.\n")
	if err != nil {
		return err
	}
	return p.writeClaim(ctx, o.Claim)
}

// writeClaim rewrites owner.json to make this cluster the owner of the bucket prefix. The caller
// passes the content that it last read. writeClaim fails if another cluster has taken over since
// then.
func (p place) writeClaim(ctx context.Context, old owner.Claim) error {
	token, err := p.newToken(ctx)
	// The token is a record in __remote_log_metadata. It tells this cluster apart from a clone,
	// which runs on copies of the same disks and has the same ids.
	//
	// If the user is not allowed to write to that topic, continue without a token. But fail if the
	// store's old owner has this cluster's ids, because only a token can tell the two apart.
	mayLackToken := errors.Is(err, kerr.TopicAuthorizationFailed) && old.Cluster != p.cluster
	if err != nil && !mayLackToken {
		return err
	}
	var lost error
	err = inventory.Retry(ctx, func() error {
		now, err := owner.Replace(ctx, p.store, p.prefix, old, p.cluster, token)
		if now.Token == token && now.Cluster == p.cluster {
			return nil // this attempt or an earlier attempt has succeeded
		}
		if errors.Is(err, owner.ErrNotOwner) && now.Cluster == old.Cluster && now.Since.Equal(old.Since) {
			// The same cluster still owns the store, but has rewritten owner.json since it was
			// read. Retry with the new version of owner.json.
			old = now
			return err
		}
		if errors.Is(err, owner.ErrNotOwner) && now.Cluster == p.cluster {
			// A broker, or another run of this command, may have just made this cluster the owner.
			return p.check(ctx, now)
		}
		if errors.Is(err, owner.ErrNotOwner) {
			lost = err
			return nil
		}
		return err
	})
	return errors.Join(err, lost)
}

// stayReader writes a marker object that forbids this cluster to become the owner of the bucket
// prefix. It is used for a restore with --read-only. Without the marker, the brokers could claim an
// unowned prefix as soon as the restore has registered its segments.
func (p place) stayReader(ctx context.Context) error {
	o, err := p.ownership(ctx)
	if err != nil || !o.Claim.Free() {
		return err
	}
	err = p.mark(ctx, owner.ReadOnlyName, "This cluster was restored with --read-only, and does not claim the prefix.\n")
	if err != nil {
		return fmt.Errorf("%w. No cluster has claimed the prefix, and this object keeps the new one from doing so", err)
	}
	return nil
}

func (p place) mark(ctx context.Context, name, text string) error {
	key := p.cluster.Key(p.prefix, name)
	err := inventory.Retry(ctx, func() error { return p.store.Put(ctx, key, strings.NewReader(text), int64(len(text))) })
	if err != nil {
		return fmt.Errorf("cannot write %s in %s: %w", key, p.store, err)
	}
	return nil
}
