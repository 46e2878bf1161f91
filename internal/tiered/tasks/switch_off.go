package tasks

import (
	"context"

	"gregor/internal/protocol/ident"
	"gregor/internal/tiered"
)

// giveUpCopies marks all remote segments of a partition as DeleteStarted, because tiering was
// disabled. It first warns the other replicas through __remote_log_metadata (see notice.go). The
// objects in the remote store are deleted later.
func (t *Tasks) giveUpCopies(ctx context.Context, p *partition, f facts) error {
	// This function writes to __remote_log_metadata twice: first an announcement of the deletion,
	// then the DeleteStarted records. Other replicas honor the announcement only for a limited
	// time. Both writes share one deadline, so that even a paused process cannot write the records
	// after that time.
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
	// A notice is a dummy segment in the remote log metadata that warns the other replicas of a
	// coming deletion. When a notice becomes DeleteStarted, they conclude that all real segments
	// have reached that state. So the notices must come last.
	marks = append(marks, openNotices(f.view)...)
	marks = append(marks, notice)
	if err := t.record(ctx, tiered.DeleteStarted, marks...); err != nil {
		return err
	}
	t.deletions.add(p.id)
	return nil
}

// giveNotice announces in the remote log metadata that the partition's remote segments will be
// deleted. It then checks the latest cluster metadata, and reports whether tiering is still
// disabled for the topic.
//
// After a true result the segments may be deleted. Even if tiering is enabled again later, the
// replicas learn of the deletion from the announcement.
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
