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
	// One deadline covers all calls, so that a paused process cannot send the deletion records
	// after other replicas have declared their announcement expired.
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
	// Close the notices, which announced this deletion, last. The catalog commits records in order,
	// so once a replica sees a closed notice, it has also seen all the announced deletions.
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
