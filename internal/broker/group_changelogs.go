package broker

import (
	"context"

	"gregor/internal/coordinator/group"
	"gregor/internal/protocol/request"
)

// measureChangelogs measures the sizes of a streams group's changelog topics, and reports them to
// the group coordinator. It blocks.
func (b *Broker) measureChangelogs(w group.Work) {
	ctx, cancel := context.WithTimeout(b.server.Context(), stateTimeout)
	defer cancel()
	changelogs := w.Measure.Topics()
	starts := b.shares.ListOffsets(ctx, changelogs, request.Earliest)
	ends := b.shares.ListOffsets(ctx, changelogs, request.Latest)
	w.Measure.Sum(starts, ends)
	b.finishGroupWork(w)
}
