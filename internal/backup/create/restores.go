package create

import (
	"context"
	"slices"

	"gregor/internal/backup/archive"
	"gregor/internal/base/lists"
	"gregor/internal/metadata/backupwire"
	"gregor/internal/protocol/request"
	"gregor/internal/tiered/admin"
)

// readRestores adds the cluster's restores to those that the run knows, and reports whether an
// unfinished one is new. It forgets none, because a topic that the run has left out is still only
// in the generation of its restore.
//
// It ignores errors. Only gregor answers, and only to a user who may restore, or describe the
// cluster's settings.
func (r *run) readRestores(ctx context.Context) (hasNew bool) {
	known := len(r.unfinished) + len(r.restoring)
	broker := r.Client.To(admin.AnyBroker)
	restores, _ := backupwire.Restores(ctx, broker)
	closed, _ := backupwire.TieredRestores(ctx, broker)
	for _, restore := range restores {
		generation := archive.GenerationOfLabel(restore.Label)
		r.restoredFrom = lists.Distinct(append(r.restoredFrom, generation))
		if restore.State != backupwire.Open {
			r.unfinished = lists.Distinct(append(r.unfinished, generation))
			closed = append(closed, restore.Topic)
		}
	}
	r.restoring = slices.Concat(r.restoring, lists.Filter(closed, r.selects))
	slices.Sort(r.restoring)
	r.restoring = slices.Compact(r.restoring)
	return len(r.unfinished)+len(r.restoring) > known
}

// retryWithoutRestoring repeats a read of the topics' offsets. A topic does not tell them while it
// is restored, so each failure is a reason to look for new restores.
func (r *run) retryWithoutRestoring(ctx context.Context, read func() error) error {
	return request.Retry(ctx, admin.RetryTimeout, func() error {
		err := read()
		if err != nil {
			r.readRestores(ctx)
		}
		return err
	})
}
