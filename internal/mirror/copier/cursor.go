package copier

import (
	"errors"
	"fmt"
	"time"

	"gregor/internal/protocol/record"
	"gregor/internal/protocol/request"
	"gregor/internal/storage/replica"
)

const (
	// maxUncommittedBytes is how far a leader may get ahead of its followers. No producer waits for
	// them, so a fast source would otherwise push them out of the ISR.
	maxUncommittedBytes = 32 << 20
	// shortestAbsence is the least time for which a tombstone is assumed to stay at the source.
	// With a shorter delete.retention.ms, every fetch would count as an absence.
	shortestAbsence = 2 * time.Second

	wayOut = "The copy is kept as it is. Open it with gregor mirror failover --topics, or delete the topic here, and it is copied anew"
)

// errFollowersBehind means that the partition must wait a moment for its followers.
var errFollowersBehind = request.Transient(errors.New("the followers have not yet copied the last records"))

// Progress is how far a partition has come.
type Progress struct {
	// SourceStart, SourceStable and SourceEnd are the source's offsets when it was last heard.
	// SourceEnd is -1 before that.
	SourceStart, SourceStable, SourceEnd int64
	// SyncedAt is when the log last had all records of the source, or when this broker began to
	// lead. CaughtUpAt is the same, but begins with the time that the metadata has.
	SyncedAt, CaughtUpAt time.Time
	// Missed counts the offsets that the source had deleted before they were copied, and MissedAt
	// is when that last happened.
	Missed   int64
	MissedAt time.Time
	// IsVerified is set once the log is known to continue the source's, or if that cannot be
	// checked.
	IsVerified bool
	// Err says why the partition has not been copied since FailingSince.
	Err          error
	FailingSince time.Time

	// suspicion says why the source seems to have other records than the copy. Only a batch that
	// both have ends it. A lack of evidence does not, because retention removes the evidence.
	suspicion error
}

// cursor decides what to fetch for one partition, and what to do with the answer.
type cursor struct {
	Progress
	target Target

	lastEpoch int32 // lastEpoch is the source's leader epoch in the last batch, or -1.
	asked     int64 // asked is the offset of the last position.
	end       int64 // end is where the log ended after the last answer.
	raisedTo  int64 // raisedTo is the highest start of the source that was followed.

	// The source ended at markOffset at the time markTime. A log that is always a little behind
	// learns from them how old its lag is.
	markOffset int64
	markTime   time.Time
}

// position returns the offset and the epoch for the next fetch.
func (c *cursor) position() (offset int64, lastEpoch int32, _ error) {
	at, err := c.target.Position()
	if err != nil {
		return 0, 0, err
	}
	if at.UncommittedBytes > maxUncommittedBytes {
		return 0, 0, errFollowersBehind
	}
	c.end = at.End
	switch {
	case !c.IsVerified && at.End > max(at.Start, c.SourceStart):
		c.asked = at.End - 1
		return c.asked, -1, nil
	case c.suspicion != nil:
		return 0, 0, c.suspicion
	case !c.IsVerified || c.SourceStart > at.End:
		c.lastEpoch = -1
	}
	c.asked = max(at.End, c.SourceStart)
	return c.asked, c.lastEpoch, nil
}

// restart prepares for another Stream. The source could have replaced records meanwhile. Its leader
// epochs do not always show that: a source that is restored from a backup repeats them.
func (c *cursor) restart() { c.IsVerified = false }

// take handles the answer to the last position. It returns how many bytes it has appended.
func (c *cursor) take(part *Part, checksEpochs bool, now time.Time) (appended int, _ error) {
	at, err := c.target.Position()
	if err != nil {
		return 0, err
	}
	if part.IsDiverged {
		return 0, c.takeDivergence(part.EpochEnd, at.End)
	}
	c.noteOffsets(part)
	switch {
	case part.End < at.End:
		return 0, c.takeShorter(part, at.End)
	case part.IsOutOfRange:
		// The next position is at the source's start, or goes without the epoch that it did not
		// know.
		c.IsVerified = false
		if c.asked >= part.Start {
			return 0, request.Transient(fmt.Errorf("the source refuses offset %d, although it has that offset", c.asked))
		}
		return 0, nil
	}
	batches, last, isCompacted, err := wholeBatches(part.Batches, c.asked, part.End)
	if err != nil {
		return 0, err
	}
	if last != nil && checksEpochs {
		// Read the epoch now, because the append overwrites it. It counts only after the append.
		defer func(epoch int32, next int64) {
			if c.end == next {
				c.lastEpoch = epoch
			}
		}(last.LeaderEpoch(), last.NextOffset())
	}
	if c.asked < at.End {
		if last == nil {
			return 0, nil
		}
		batches, err = c.verify(batches, at.End)
	}
	if err == nil && isCompacted && c.asked <= at.End && len(batches) > 0 {
		err = c.checkAbsence(&at, now)
	}
	if err == nil {
		err = c.append(batches, &at, part.End, now)
	}
	if err != nil {
		return 0, err
	}
	c.IsVerified = true
	c.noteSynced(now)
	return len(batches), nil
}

// look handles the offsets of a partition that is not fetched.
func (c *cursor) look(part *Part, now time.Time) {
	c.noteOffsets(part)
	if c.suspicion == nil && c.end == part.End {
		c.noteSynced(now)
	}
}

func (c *cursor) noteOffsets(part *Part) {
	c.SourceStart = part.Start
	c.SourceStable = part.Stable
	c.SourceEnd = part.End
}

// noteSynced moves the time up to which the log has all records of the source.
func (c *cursor) noteSynced(now time.Time) {
	switch {
	case c.end >= c.SourceEnd:
		c.syncedAt(now)
	case c.end < c.markOffset:
		return
	default:
		c.syncedAt(c.markTime)
	}
	c.markOffset = c.SourceEnd
	c.markTime = now
}

func (p *Progress) syncedAt(t time.Time) {
	if t.After(p.SyncedAt) {
		p.SyncedAt = t
	}
	if t.After(p.CaughtUpAt) {
		p.CaughtUpAt = t
	}
}

// takeDivergence handles a source that does not have the last epoch. That alone proves nothing: a
// replica that was filled after a compaction lacks the epochs whose records are gone.
func (c *cursor) takeDivergence(epochEnd, end int64) error {
	c.IsVerified = false
	if epochEnd < end {
		c.suspicion = fmt.Errorf("the source has lost or replaced its records from offset %d on, which are copied up to offset %d. %s",
			epochEnd, end, wayOut)
	}
	return c.suspicion
}

// takeShorter handles a source that ends before the copy. A new leader of the source may report a
// low high watermark for a moment, but it does not refuse the offset.
func (c *cursor) takeShorter(part *Part, end int64) error {
	c.IsVerified = false
	err := fmt.Errorf("the source ends at offset %d, but its records are copied up to offset %d, so it has lost some. %s",
		part.End, end, wayOut)
	if !part.IsOutOfRange {
		return request.Transient(err)
	}
	c.suspicion = err
	return err
}

// verify compares the last batch of the log with the first of those that were fetched. It returns
// the batches that are new.
func (c *cursor) verify(batches []byte, end int64) ([]byte, error) {
	theirs, rest, _ := record.Next(batches)
	if theirs.BaseOffset() >= end {
		return batches, c.suspicion // Compaction has removed the batch at the source.
	}
	ours, err := c.target.BatchAt(end - 1)
	if err != nil {
		return nil, err
	}
	switch compare(ours, theirs, end) {
	case different:
		c.suspicion = differentRecords(end - 1)
	case same:
		c.suspicion = nil
	}
	return rest, c.suspicion
}

func differentRecords(offset int64) error {
	return fmt.Errorf("the source has another record at offset %d than the copy, so it has lost or replaced records. %s", offset, wayOut)
}

// checkAbsence refuses batches that compaction has thinned out, if a tombstone among them may be
// gone already. The copy would then keep a deleted key for ever. A tombstone stays for
// delete.retention.ms, and all that were written before CaughtUpAt are copied.
func (c *cursor) checkAbsence(at *replica.MirrorPosition, now time.Time) error {
	keptMs := at.TombstonesKeptMs(c.CaughtUpAt.UnixMilli())
	kept := time.Duration(min(keptMs, int64(1<<62/time.Millisecond))) * time.Millisecond
	if !at.Config.CleanupCompact || at.End == at.Start || now.Sub(c.CaughtUpAt) <= max(kept, shortestAbsence) {
		return nil
	}
	return errors.New("the mirror has been behind for longer than delete.retention.ms, and the source has compacted records " +
		"that are not copied yet. Tombstones may be gone, so deleted keys would stay. The copy is kept as it is. " +
		"Open it with gregor mirror failover --topics. Or raise delete.retention.ms at the source above the time that a whole copy takes, " +
		"and then delete the topic here, and it is copied anew")
}

// append appends the batches that follow the position.
func (c *cursor) append(batches []byte, at *replica.MirrorPosition, sourceEnd int64, now time.Time) error {
	isSkipping := c.asked > at.End
	if isSkipping && len(batches) == 0 && sourceEnd == c.asked {
		batches = record.EmptyBatch(c.asked-1, now.UnixMilli()) // An empty log must still end where the source ends.
	}
	if at.End == at.Start {
		c.CaughtUpAt = now // An empty log has no key whose tombstone it could miss.
	}
	if len(batches) == 0 {
		return nil
	}
	base := record.Batch(batches).BaseOffset()
	if base < at.End {
		c.IsVerified = false
		c.suspicion = differentRecords(base)
		return c.suspicion
	}
	if isSkipping {
		if err := c.target.AbortOpen(min(base, c.asked)); err != nil {
			return err
		}
	}
	err := c.target.Append(batches)
	if err != nil {
		// A part of the batches may be in the log, so the last epoch is unknown.
		c.IsVerified = false
		return err
	}
	if isSkipping && at.End > 0 {
		c.Missed += c.asked - at.End
		c.MissedAt = now
	}
	after, err := c.target.Position()
	if err != nil {
		c.IsVerified = false
		return err
	}
	c.end = after.End
	return nil
}

// followStart raises the log start offset to the source's. It returns false while the records below
// that offset are not committed.
func (c *cursor) followStart() (isDone bool) {
	if !c.IsVerified || c.suspicion != nil || c.SourceStart <= c.raisedTo {
		return true
	}
	at, err := c.target.Position()
	if err == nil && c.SourceStart > at.Start {
		if c.SourceStart > at.HighWatermark {
			return false
		}
		err = c.target.RaiseStart(c.SourceStart)
	}
	if err == nil {
		c.raisedTo = c.SourceStart
	}
	return err == nil
}
