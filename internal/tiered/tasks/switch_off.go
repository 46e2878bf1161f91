package tasks

import (
	"context"

	"gregor/internal/protocol/ident"
	"gregor/internal/tiered"
)

// giveUpCopies marks all remote segments of a partition as DeleteStarted, because tiering was
// disabled. It first announces the deletion in the catalog (see notice.go). Later steps delete the
// objects.
func (t *Tasks) giveUpCopies(ctx context.Context, p *partition, f facts) error {
	// The deletion is first announced in the catalog, and then recorded there. Other replicas treat
	// the announcement as expired after a while. One deadline covers both steps, so that a paused
	// process cannot record the deletion after that.
	ctx, cancel := context.WithTimeout(ctx, 3*catalogTimeout)
	defer cancel()
	if err := t.allowDeletion(ctx, p.id); err != nil {
		return err
	}
	notice := describeNotice(f, ident.NewUUID())
	notice.Broker = t.o.Broker
	if isOff, err := t.giveNotice(ctx, p, f, notice); !isOff {
		t.abandon(notice)
		return err
	}
	var marks []tiered.Segment
	for s := range f.view.All() {
		if s.State != tiered.DeleteStarted && !isNotice(s) {
			marks = append(marks, s)
		}
	}
	// A notice is a catalog entry that announces this deletion. Marking it as deleted tells the
	// replicas that no more deletion records will follow. The catalog commits records in order, so
	// the notices must come last.
	marks = append(marks, openNotices(f.view)...)
	marks = append(marks, notice)
	if err := t.record(ctx, tiered.DeleteStarted, marks...); err != nil {
		return err
	}
	t.deletions.add(p.id)
	return nil
}

// giveNotice commits the catalog entry that announces the deletion of the remote segments, and
// reports whether tiering was still disabled afterwards. If so, the announcement is in the catalog
// before tiering can be enabled again.
func (t *Tasks) giveNotice(ctx context.Context, p *partition, f facts, notice tiered.Segment) (isOff bool, err error) {
	err = writeCatalog(ctx, func(ctx context.Context) error { return t.o.Catalog.Add(ctx, notice) })
	if err != nil {
		return false, err
	}
	if err := t.awaitMetadata(ctx); err != nil {
		return false, err
	}
	now, l := t.readFacts(p.currentReplica(), f.view)
	return l != nil && now.mode == switchedOff && now.role == f.role && now.localStart == now.lineage.Start, nil
}
