package resume

import (
	"context"

	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
)

// CatalogLoss returns the last leader epoch in which the catalog partition responsible for p may
// have lost records, or 0.
func CatalogLoss(image *metadata.Image, p tiered.Partition) int32 {
	topic := image.Topic(ident.RemoteLogTopic)
	if topic == nil || len(topic.Partitions) == 0 {
		return 0
	}
	return max(topic.Partitions[catalog.PartitionFor(p, int32(len(topic.Partitions)))].CleanSince(), 0)
}

// remotePart returns the part of the log's lineage below the local start. Local records need no
// repair, because they are copied again if the catalog lacks them.
func (a *attempt) remotePart() catalog.Lineage {
	part := a.local
	part.End = min(part.End, a.Log.LocalStartOffset())
	return part
}

func hasGap(view catalog.View, history catalog.Lineage) bool {
	end, _ := view.CopiedEnd(history, history.Start)
	return end < history.End
}

// fillGaps adds the stored segments of a serving leader back to the catalog, after the catalog may
// have lost records, for example with another broker's disk.
func (a *attempt) fillGaps(ctx context.Context) error {
	// Read the log's range before the catalog, so that an intact catalog covers the whole range.
	part := a.remotePart()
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
		return a.unreadableError(s) // keep retrying, in case the objects are recovered
	}
	return err
}
