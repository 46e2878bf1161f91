package tasks

import (
	"context"

	"gregor/internal/protocol/ident"
	"gregor/internal/tiered"
)

// giveUpCopies records that all copies of a partition are being deleted, under the cover of a notice. Later steps delete the objects.
func (t *Tasks) giveUpCopies(ctx context.Context, p *partition, f facts) error {
	// One deadline covers all calls, so that a process that was paused sends no deletion when its notice is overdue.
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
	// The catalog commits records in their order. So when the notices close, no late deletion can change anything any more.
	marks = append(marks, openNotices(f.view)...)
	marks = append(marks, notice)
	if err := t.record(ctx, tiered.DeleteStarted, marks...); err != nil {
		return err
	}
	t.deletions.add(p.id)
	return nil
}

// giveNotice commits a notice, and reports whether tiering was still off after that. If so, the notice precedes the next switching on.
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
