package resume

import (
	"context"

	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
)

// CatalogLoss examines the partition of __remote_log_metadata that lists the remote segments of p.
// It returns the last leader epoch in which that metadata partition may have lost records, or 0.
func CatalogLoss(image *metadata.Image, p tiered.Partition) int32 {
	topic := image.Topic(ident.RemoteLogTopic)
	if topic == nil || len(topic.Partitions) == 0 {
		return 0
	}
	return max(topic.Partitions[catalog.PartitionFor(p, int32(len(topic.Partitions)))].CleanSince(), 0)
}

// remotePart returns the log's offset range and leader epochs, cut off at the local start offset.
// Only that part can need repair: records that are still on disk are simply uploaded again.
func (a *attempt) remotePart() catalog.Lineage {
	part := a.local
	part.End = min(part.End, a.Log.LocalStartOffset())
	return part
}

func hasGap(view catalog.View, history catalog.Lineage) bool {
	end, _ := view.CopiedEnd(history, history.Start)
	return end < history.End
}

// fillGaps repairs the remote segment metadata of a partition that this broker already leads. It
// finds the segments that are in the remote store but not in the metadata, and adds them again. The
// metadata topic can lose records, for example if another broker's disk fails.
func (a *attempt) fillGaps(ctx context.Context) error {
	// Read the log's offset range first, and the remote segment metadata afterwards. In the
	// opposite order, a segment that moved to the remote store in between would look like a gap.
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
