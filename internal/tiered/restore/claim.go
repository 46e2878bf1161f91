package restore

import (
	"context"
	"fmt"
	"strings"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/base/words"
	"gregor/internal/tiered/admin"
	"gregor/internal/tiered/layout"
	"gregor/internal/tiered/owner"
)

// ClaimOptions configure [Claim].
type ClaimOptions struct {
	Execute bool // if false, Claim is a dry run
	// Force takes over the data in the remote store even if the cluster that owns it is running.
	Force bool
	// OwnTopics is the operator's consent to apply this cluster's retention settings and record
	// deletions to the segments in the remote store.
	OwnTopics bool
	// GiveUpSegments is the operator's consent to lose two kinds of remote data: segments that are
	// newer than this cluster's remote log metadata, and topics that this cluster has deleted.
	GiveUpSegments bool

	Say func(line string) // receives a progress message for each step
}

// Claim makes a cluster the owner of its key prefix in the remote store, so that it may write
// there. It restores no data. It returns who owned the prefix before.
func Claim(ctx context.Context, client admin.Client, bucket *layout.Bucket, o ClaimOptions) (Ownership, error) {
	r, err := newRestorer(ctx, client, bucket, Options{Say: o.Say})
	if err != nil {
		return Ownership{}, err
	}
	p := r.place()
	before, err := p.ownership(ctx)
	if err == nil && before.Ours {
		before, err = p.confirm(ctx, before, o)
	}
	if err != nil {
		return before, err
	}
	if !before.Ours {
		obstacles, err := r.obstaclesToClaim(ctx, o, before.Behind)
		if err != nil {
			return before, err
		}
		if len(obstacles) > 0 {
			return before, fmt.Errorf("this cluster cannot take the prefix over. %s\n%s", before.Sentence(), strings.Join(obstacles, "\n"))
		}
	}
	if !o.Execute {
		return before, nil
	}
	_, err = p.takeOver(ctx, o.Force)
	if err == nil {
		r.awaitWriter(ctx)
	}
	return before, err
}

// writerTimeout limits awaitWriter. It exceeds the time that a broker needs to notice a new
// ownership record in the store, and to add itself to it.
const writerTimeout = 9 * owner.DefaultLease

// awaitWriter waits until a broker of this cluster has added itself to owner.json in the remote
// store. That entry identifies the broker's log directories. Without it, a clone started from
// copies of this cluster's disks could become the store's owner.
func (r *restorer) awaitWriter(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, writerTimeout)
	defer cancel()
	for ctx.Err() == nil {
		claim, err := owner.Read(ctx, r.bucket.Store(), r.bucket.Prefix())
		if err == nil && claim.HadWriters() {
			return
		}
		clock.Sleep(ctx, 100*time.Millisecond)
	}
	r.Say(
		"No broker has taken the claim up yet; see gregor doctor. Until one has, a copy of this cluster could become the owner, so start none.")
}

// confirm verifies that a cluster named in owner.json can really write to the remote store. It may
// be unable to in two cases:
//   - It is a clone, started from copies of the owner's disks.
//   - Its brokers refuse to write, for a reason that only the operator can override.
//
// So the running brokers must prove their access by updating owner.json; see [owner.Challenge]. If
// they do not, the cluster counts as a former owner, and must claim the store again.
func (p *place) confirm(ctx context.Context, before Ownership, options ClaimOptions) (Ownership, error) {
	claim := before.Claim
	switch {
	case !claim.HadWriters():
		// A tool wrote owner.json, and no broker has been listed in it as a writer. So there is no
		// broker that could be asked to prove its write access.
		return before, nil
	case !options.Execute && (!claim.HasWriters() || claim.HasApplicants()):
		return p.disown(ctx, claim)
	case !options.Execute:
		return before, nil
	}
	answer, err := p.challenge(ctx)
	switch {
	case err != nil:
		return before, err
	case answer == owner.Stuck && !options.Force:
		return before, fmt.Errorf("%w. Stop them first, or add --force", owner.ErrStuck)
	case answer != owner.Moved:
		return p.disown(ctx, claim)
	}
	o, err := p.ownership(ctx)
	if err == nil && o.Ours && options.Force {
		// The store's owner.json lists the brokers that may write. A new broker needs the consent
		// of a listed one, so a listed broker that is cut off from the controllers could keep all
		// others out. --force therefore empties the list.
		err = p.writeClaim(ctx, o.Claim)
	}
	return o, err
}

// disown makes p treat this cluster as a former owner of the remote data, and returns the resulting
// ownership. p's ownership checks then fail with owner.ErrBehind until a takeover replaces old, the
// current content of owner.json.
func (p *place) disown(ctx context.Context, old owner.Claim) (Ownership, error) {
	check := p.check
	p.check = func(ctx context.Context, claim owner.Claim) error {
		if claim.Since.Equal(old.Since) {
			return owner.ErrBehind
		}
		return check(ctx, claim)
	}
	return p.ownership(ctx)
}

func (r *restorer) obstaclesToClaim(ctx context.Context, o ClaimOptions, isBehind bool) ([]string, error) {
	listed, err := r.readStore(ctx)
	if err != nil {
		return nil, err
	}
	left, err := r.findLeftovers(ctx, candidatesOf(r.backup, listed))
	if err != nil {
		return nil, err
	}
	all := left
	if o.OwnTopics {
		left.used = nil
	}
	if o.GiveUpSegments {
		left.outdated = nil
		left.deleted = nil
	}
	if isBehind && len(left.obstacles()) > 0 {
		return all.costsWhenBehind(), nil
	}
	return left.obstacles(), nil
}

// costsWhenBehind returns warnings for the operator before an outdated cluster takes over the
// remote data. They say which data would be lost, and which command proceeds anyway.
func (l leftovers) costsWhenBehind() []string {
	lines := []string{"After a takeover, all that has expired or was deleted in this cluster is deleted from the store."}
	if len(l.outdated) > 0 {
		lines = append(lines, l.outdatedSentence()+" They become orphans, and their offsets are used again.")
	}
	if len(l.deleted) > 0 {
		lines = append(lines, "This cluster has deleted "+words.SomeNamed("topic", l.deleted, shownTopics)+".")
	}
	if len(l.outdated)+len(l.deleted) > 0 {
		return append(lines, "A restore into a new cluster keeps those segments. "+
			"To go on with this cluster as it is, run gregor tiered claim --own-topics --give-up-segments --execute.")
	}
	return append(lines, "To go on with this cluster as it is, run gregor tiered claim --own-topics --execute.")
}
