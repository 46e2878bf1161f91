package tasks

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/storage/log"
)

// This file protects local segments against a late deletion of their remote copies.
//
// Disabling tiering deletes the remote copies, even of segments that are still local. A leader that
// runs Apache Kafka or an older release does not announce that deletion. Its deletion record may
// reach the catalog after tiering was enabled again. A replica that was offline may not even know
// that tiering was disabled.
//
// Wherever this can happen, a local segment is kept for a grace period (lateDeletion) after it
// exceeds local retention. Then there are two cases:
//   - The deletion was sent before the segment exceeded local retention. It has arrived by now, so
//     the catalog shows it, and the local segment stays.
//   - The deletion was sent later. Then tiering was disabled while the records were beyond local
//     retention, so the operator has accepted their loss.
//
// A deletion record that has arrived can stay uncommitted, and so invisible, indefinitely. After
// the grace period, the replica therefore commits another record behind it. A restarted broker does
// so even if the old leader has been upgraded since.
//
// The setting remote.log.delete.on.disable is the usual sign that tiering may have been disabled.
// If it was removed again, a restarted broker can only inspect the log. Disabling tiering raises
// the log start to the first local offset before any deletion is sent. So the sign is a log that
// already has remote segments, but no records that are only remote.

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
	lastOld time.Time
	dueEnd  int64     // the segments below this offset are in their grace period
	since   time.Time // start of the grace period
	began   time.Time // when this process first compared the log with the catalog
	// hadCopies is true if the partition had remote segments when this process first checked.
	hadCopies bool

	mayBePending atomic.Bool // the catalog may have an uncommitted deletion of remote segments
}

func (g *grace) noteOff() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.wasOff = true
	g.dueEnd = 0
}

// waitedEnd returns the offset below which local segments may be deleted now. The segments below
// dueEnd have exceeded local retention. If a delayed deletion could still remove them from the
// remote store, they must also wait for a grace period.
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

// commitLateDeletions waits until all pending deletions of remote segments are committed and
// visible in the catalog. Such deletions can come from a leader that runs Apache Kafka or an older
// release.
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
