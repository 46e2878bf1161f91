package resume

import (
	"context"

	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
)

// CatalogLoss returns the last leader epoch in which the catalog may have lost records of a partition; 0 if there is none.
func CatalogLoss(image *metadata.Image, p tiered.Partition) int32 {
	topic := image.Topic(ident.RemoteLogTopic)
	if topic == nil || len(topic.Partitions) == 0 {
		return 0
	}
	return max(topic.Partitions[catalog.PartitionFor(p, int32(len(topic.Partitions)))].CleanSince(), 0)
}

// remotePart is the history of the records that only the store has. The local ones are copied again if the catalog lacks them.
func (a *attempt) remotePart() catalog.Lineage {
	part := a.local
	part.End = min(part.End, a.Log.LocalStartOffset())
	return part
}

func hasGap(view catalog.View, history catalog.Lineage) bool {
	end, _ := view.CopiedEnd(history, history.Start)
	return end < history.End
}

// fillGaps is for a leader that serves, and whose remote records the catalog may have lost with the disk of another broker.
func (a *attempt) fillGaps(ctx context.Context) error {
	part := a.remotePart() // before the view, which must have all of it
	view, err := a.currentView(ctx)
	if err != nil || !hasGap(view, part) {
		return err
	}
	if err := a.checkStore(ctx); err != nil {
		return err
	}
	c, err := a.listCopies(ctx, view)
	if err != nil {
		return err
	}
	view, err = a.recordMissing(ctx, view, part, c.found)
	if s := c.unreadableBelow(part.End); s != nil && hasGap(view, part) {
		return a.unreadableError(s) // so that a later attempt finds its objects when they are back
	}
	return err
}
