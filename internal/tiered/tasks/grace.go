package tasks

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/storage/log"
)

// A leader of Apache Kafka or of an older release deletes the copies of local segments without a notice (see notice.go), and its
// deletion can be late too. A replica that has restarted or was away does not even know that tiering was off. So wherever that is
// possible, a local segment stays for lateDeletion after it has become due. Then there are two cases:
//   - A deletion was sent before the segment was due. It has arrived, the catalog shows it, and the segment stays.
//   - It was sent later. So tiering was off when the records were beyond their local retention, and the operator has given them up.
//
// A deletion that has arrived can stay uncommitted for any time, so after the wait the replica commits a record behind it. A new process
// does that also if the old leader has been upgraded since, and so sends nothing more.
//
// If the setting was removed too, a new process has only the log to go by. Switching off raises the log start to the local start before
// any deletion is sent. So a log that has copies from before this process, but no remote part, may have been switched off just now.

// LateDeletions is what the metadata says about such deletions in a partition.
type LateDeletions struct {
	OldReplica     bool // a broker with a replica writes no notices
	MayHaveBeenOff bool // the topic sets remote.log.delete.on.disable, to any value
}

// grace is the wait of one replica.
type grace struct {
	mu        sync.Mutex // a leaf
	wasOff    bool       // this process has seen tiering off; the setting may have been removed since
	lastOld   time.Time  // when an old broker last had a replica; its deletion may outlast its upgrade
	dueEnd    int64      // the segments below it wait
	since     time.Time
	began     time.Time // when this process first compared the log with the catalog
	hadCopies bool      // at that time

	mayBePending atomic.Bool // the catalog may have a deletion that is not committed
}

func (g *grace) noteOff() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.wasOff = true
	g.dueEnd = 0
}

// waitedEnd returns how much of the part of a log that is due has waited long enough.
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

// dueEnd returns the offset below which the local segments may go once their copies are seen.
func (t *Tasks) dueEnd(p *partition, l *log.Log, f facts) int64 {
	var late LateDeletions
	if t.o.LateDeletions != nil {
		late = t.o.LateDeletions(p.id)
	}
	return p.grace.waitedEnd(late, f, l.DueEnd())
}

// commitLateDeletions makes the catalog show the deletions that have arrived without a notice.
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
