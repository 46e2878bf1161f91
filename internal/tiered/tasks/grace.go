package tasks

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/storage/log"
)

// When tiering is disabled, a leader that runs Apache Kafka or an older release deletes the copies
// of local segments without a notice (see notice.go). Its deletion record may reach the catalog
// after tiering was enabled again, and a replica that was offline may not even know that tiering
// was disabled. Wherever this is possible, a local segment is kept for the grace period
// lateDeletion after it exceeds local retention. Then there are two cases:
//   - The deletion was sent before the segment exceeded local retention. It has arrived by now, so
//     the catalog shows it, and the local segment stays.
//   - The deletion was sent later. Then tiering was disabled while the records were beyond local
//     retention, so the operator has accepted their loss.
//
// An appended deletion can stay uncommitted indefinitely, so after the grace period the replica
// commits another record behind it. A new process does so even if the old leader has been upgraded
// since.
//
// If remote.log.delete.on.disable was removed again, a new process can only inspect the log.
// Disabling tiering raises the log start to the local start before any deletion is sent. So if a
// log has copies from before this process, but no remote-only records, tiering may have been
// disabled moments ago.

// LateDeletions describes whether a delayed deletion of a partition's remote segments may still
// reach the catalog. Apache Kafka and older releases send such deletions unannounced when tiering
// is disabled.
type LateDeletions struct {
	OldReplica     bool // a replica runs Kafka or a release that does not announce deletions
	MayHaveBeenOff bool // the topic sets remote.log.delete.on.disable, to any value
}

// grace tracks the grace period before one replica may delete local segments.
type grace struct {
	mu     sync.Mutex // no other lock is acquired while mu is held
	wasOff bool       // this process has seen tiering disabled
	// lastOld is when LateDeletions.OldReplica was last true. A deletion of remote segments that
	// the old replica sent may still arrive after its upgrade.
	lastOld   time.Time
	dueEnd    int64     // the segments below this offset are in their grace period
	since     time.Time // start of the grace period
	began     time.Time // when this process first compared the log with the catalog
	hadCopies bool      // the catalog had segments of the log at that first comparison

	mayBePending atomic.Bool // the catalog may have an uncommitted deletion of remote segments
}

func (g *grace) noteOff() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.wasOff = true
	g.dueEnd = 0
}

// waitedEnd returns the offset below which local segments have completed their grace period, or
// need none. dueEnd is the offset below which they exceed local retention.
func (g *grace) waitedEnd(late LateDeletions, f facts, dueEnd int64) int64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.began.IsZero() {
		g.began = time.Now()
		g.hadCopies = f.view.Len() > 0
		g.mayBePending.Store(late.OldReplica || late.MayHaveBeenOff)
	}
	if late.OldReplica {
		g.lastOld = time.Now()
	}
	looksSwitched := g.hadCopies && f.localStart == f.lineage.Start && time.Since(g.began) <= lateDeletion
	if time.Since(g.lastOld) > lateDeletion || !late.MayHaveBeenOff && !g.wasOff && !looksSwitched {
		return dueEnd
	}
	g.mayBePending.Store(true)
	g.dueEnd = min(g.dueEnd, dueEnd)
	if g.dueEnd <= f.localStart {
		g.dueEnd = dueEnd
		g.since = time.Now()
	}
	if time.Since(g.since) <= lateDeletion {
		return f.localStart
	}
	return g.dueEnd
}

// dueEnd returns the offset below which local segments may be deleted, once their remote copies
// have been found readable.
func (t *Tasks) dueEnd(p *partition, l *log.Log, f facts) int64 {
	var late LateDeletions
	if t.o.LateDeletions != nil {
		late = t.o.LateDeletions(p.id)
	}
	return p.grace.waitedEnd(late, f, l.DueEnd())
}

// commitLateDeletions waits until any pending deletion of remote segments by a leader that runs
// Apache Kafka or an older release is committed and visible in the catalog.
func (t *Tasks) commitLateDeletions(ctx context.Context, p *partition) error {
	if !p.grace.mayBePending.Swap(false) {
		return nil
	}
	err := writeCatalog(ctx, func(ctx context.Context) error { return t.o.CommitPending(ctx, p.id) })
	if err != nil {
		p.grace.mayBePending.Store(true)
	}
	return err
}
