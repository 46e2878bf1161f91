package tasks

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/storage/log"
)

// This file keeps a replica from deleting a local segment while another broker is deleting the
// segment's remote copy.
//
// When tiering is disabled, the leader deletes the remote copies, even of segments that are still
// local. Apache Kafka does so without prior notice. Its deletion record may reach
// __remote_log_metadata only after tiering was enabled again. A replica that was offline may not
// even know that tiering was disabled.
//
// If there is a risk of such a late deletion, the replica keeps a local segment for a grace period
// (lateDeletion) beyond local retention. There are two cases:
//   - The deletion record was sent before the grace period began. It arrives within the period, so
//     the replica sees it and keeps the local segment.
//   - The deletion record was sent later. Then tiering was disabled while the segment was beyond
//     local retention, so the operator has accepted its loss.
//
// A deletion record that has arrived is invisible until it is committed, which can take
// indefinitely. So after the grace period, the replica appends a record of its own and waits for
// the commit. After a restart it takes this step even if the former leader has moved to gregor
// since.
//
// A restarted broker has two signs that tiering may have been disabled:
//   - The topic has the setting remote.log.delete.on.disable.
//   - The log has remote segments, but starts at its first local offset. Disabling tiering raises
//     the log start to that offset before anything is deleted. This sign remains even if the
//     setting was removed again.

// LateDeletions holds the signs that another broker may still be deleting a partition's remote
// segments. When tiering is disabled, Apache Kafka deletes the segments without prior notice. Its
// deletion records can reach __remote_log_metadata late.
type LateDeletions struct {
	KafkaReplica   bool // a replica runs Apache Kafka, which does not announce deletions
	MayHaveBeenOff bool // the topic sets remote.log.delete.on.disable, to any value
}

// grace tracks the grace period before one replica may delete local segments.
type grace struct {
	mu     sync.Mutex // no other lock is acquired while mu is held
	wasOff bool       // this process has seen tiering disabled
	// lastKafka is when a replica's broker was last seen running Apache Kafka
	// (LateDeletions.KafkaReplica). That broker's deletion records can still reach
	// __remote_log_metadata for a while after its upgrade.
	lastKafka time.Time
	dueEnd    int64     // local segments below this offset are in their grace period before deletion
	since     time.Time // start of the grace period
	began     time.Time // when this process first compared the log with __remote_log_metadata
	// hadCopies is true if the partition had remote segments when this process first checked.
	hadCopies bool

	mayBePending atomic.Bool // __remote_log_metadata may have an uncommitted segment deletion
}

func (g *grace) noteOff() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.wasOff = true
	g.dueEnd = 0
}

// waitedEnd returns the offset below which local segments may be deleted now. Normally it returns
// the dueEnd argument, which is what local retention allows. But if tiering was disabled and then
// enabled again, another broker may still be deleting the remote copies. In that case the local
// segments are kept for an extra grace period.
func (g *grace) waitedEnd(late LateDeletions, f facts, dueEnd int64) int64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.began.IsZero() {
		g.began = time.Now()
		g.hadCopies = f.view.Len() > 0
		g.mayBePending.Store(late.KafkaReplica || late.MayHaveBeenOff)
	}
	if late.KafkaReplica {
		g.lastKafka = time.Now()
	}
	looksSwitched := g.hadCopies && f.localStart == f.lineage.Start && time.Since(g.began) <= lateDeletion
	if time.Since(g.lastKafka) > lateDeletion || !late.MayHaveBeenOff && !g.wasOff && !looksSwitched {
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

// dueEnd returns the offset below which local segments are due for deletion. Before deleting a
// segment, the caller must still check that its remote copy can be read.
func (t *Tasks) dueEnd(p *partition, l *log.Log, f facts) int64 {
	var late LateDeletions
	if t.o.LateDeletions != nil {
		late = t.o.LateDeletions(p.id)
	}
	return p.grace.waitedEnd(late, f, l.DueEnd())
}

// commitLateDeletions waits until p's pending records in __remote_log_metadata are committed and
// visible to this broker. They may say that remote segments were deleted. If p's leader runs Apache
// Kafka, this broker has no other way to learn of those deletions.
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
