package tasks

import (
	"time"

	"gregor/internal/tiered/catalog"
)

// A leader of Apache Kafka or of an older release deletes the copies of local segments without a notice (see notice.go), and its
// deletion can be late too. So a replica that has seen tiering switched off keeps its local segments until their old copies are
// replaced, or until such a deletion is long overdue.

// givenUp has the segments that a partition had while its tiering was switched off.
type givenUp struct {
	view    catalog.View
	isOff   bool // at the last survey
	lastOff time.Time
}

func (g *givenUp) note(f facts) {
	wasOff := g.isOff
	g.isOff = f.mode == switchedOff
	if wasOff || g.isOff { // deletions are also sent between two surveys, which may be far apart
		g.lastOff = time.Now()
	}
	if !g.isOff {
		if time.Since(g.lastOff) > lateDeletion {
			g.view = catalog.View{}
		}
		return
	}
	// A follower keeps its first view, because it may see new copies before it learns that tiering is on again.
	if !wasOff || f.role.Leads {
		g.view = f.view
	}
}

// safeEnd returns how much of the copied part of a log does not depend on those segments.
func (g *givenUp) safeEnd(f facts, copied int64) int64 {
	if g.view.Len() == 0 {
		return copied
	}
	for s := range f.view.From(f.lineage, f.localStart) {
		if _, found := g.view.Get(s.First, s.ID); found { // the deletion includes copies that were not finished yet
			return min(copied, max(s.First, f.localStart))
		}
	}
	return copied
}
