package nodes

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/balance/run"
	"gregor/internal/tiered"
	"gregor/internal/tiered/admin"
	"gregor/internal/tiered/restore"
)

// lastLook is the time between a broker's look at a copy and its deletion of the local segment. No broker can guard against a loss then.
const lastLook = 100 * time.Millisecond

// emptyBucket removes all objects, or those of all segments as a lifecycle rule does. What the disks still have must not be lost.
func (w *lastCopyWorld) emptyBucket(meanwhile func()) {
	takesClaim := w.oneIn(2)
	if takesClaim {
		w.endCopy() // without the claim nothing tells it from the cluster
	}
	w.logf("remove all segments from the bucket; all other objects too: %v", takesClaim)
	w.destroy(func() {
		for _, key := range w.bucket.objects.Keys("") {
			s, _, isSegment := w.bucket.layout.ParseKey(key)
			if isSegment {
				w.noteGap(s.Partition, key)
			}
			if isSegment || takesClaim {
				w.bucket.objects.Remove(key)
			}
		}
		w.pause(lastLook)
	})
	clear(w.census.copied)
	if takesClaim {
		w.addFault(bucketSubject, w.claimBucket)
	}
	meanwhile()
	meanwhile()
	w.endFault(bucketSubject)
}

func (w *lastCopyWorld) noteGap(p tiered.Partition, key string) {
	content, _ := w.bucket.objects.Bytes(key)
	id := partitionID{p.TopicID, p.Index}
	for offset := range recordsOf(content) {
		w.census.gaps[id] = max(w.census.gaps[id], offset+1)
	}
}

func (w *lastCopyWorld) claimBucket() {
	w.endFault(storeSubject)
	w.bringServersBack()
	w.runTool("gregor tiered claim", func(ctx context.Context, client run.Client, say func(string)) error {
		_, err := restore.Claim(ctx, admin.Client(client), w.bucket.layout, restore.ClaimOptions{Execute: true, Say: say})
		return err
	})
}

// giveUpGaps deletes the records up to the last one whose object the operator has removed, and that a replica lacks.
func (w *lastCopyWorld) giveUpGaps() (hasDeleted bool) {
	for _, name := range w.ledger.partitions() {
		end := w.gapEnd(name)
		if end == 0 {
			continue
		}
		addr, epoch, err := w.currentView().leader(name)
		if err != nil {
			continue
		}
		if start, err := w.client.listOffset(addr, name, epoch, earliestOffset); err == nil && start < end {
			hasDeleted = unless(w.confirmDeletion(name, end), kerr.RequestTimedOut) == nil || hasDeleted
		}
	}
	return hasDeleted
}

func (w *lastCopyWorld) gapEnd(name partitionName) int64 {
	removedEnd := w.census.gaps[partitionID{w.topicOf(name).id, name.index}]
	if removedEnd == 0 {
		return 0
	}
	var end int64
	for _, m := range w.replicasOf(name) {
		end = max(end, min(removedEnd, w.localStart(name, m.id)))
	}
	segments := w.remoteSegments(name)
	for slices.ContainsFunc(segments, func(s tiered.Segment) bool { return s.First < end && end-1 <= s.Last }) {
		end--
	}
	return end
}
