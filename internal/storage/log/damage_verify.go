package log

import (
	"cmp"
	"errors"
	"slices"

	"gregor/internal/protocol/record"
)

// Fetches and the background scrub read segments without a lock. So a batch may look invalid only
// because the file changed during the read. Bytes that readers can see change in three ways:
//
//   - Retention, compaction and Close remove the whole segment, and mark it as gone.
//   - A truncation holds Log.mu throughout. When it ends, it increments a counter, the log's
//     revision.
//   - A repair overwrites a damaged range. It increments the revision under segment.mu, at the
//     moment when it stops listing the range as damaged.
//
// A reader notes the revision before it reads. If it finds an invalid batch, it takes Log.mu, which
// waits for any running truncation to end. It treats the batch as damaged only if the revision is
// still the same.
//
// A truncation must increment the revision at its end, not at its start. Otherwise a read that
// began during the truncation would see no change.

// revision counts the finished truncations and repairs of a log.
type revision int64

func (l *Log) revision() revision { return revision(l.damage.rewrites.Load()) }

// rewrittenSince reports whether the log has been truncated or repaired since the caller read the
// given revision. It first waits for a running truncation to end.
func (l *Log) rewrittenSince(seen revision) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.revision() != seen
}

// addDamage records the damaged range d in segment s. It returns errGone if the segment was removed
// or the log is unusable. It returns errReadAgain if the damage is already recorded, or if the log
// has changed since the caller read it.
func (l *Log) addDamage(s *segment, d *Damage, seen revision) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	// Do not record damage in a removed segment or an offline log. After a failed truncation, the
	// log is offline and its offsets may not match the file, which would only look like damage.
	if s.gone || l.usable() != nil {
		return errGone
	}
	if l.revision() != seen || s.trust.at(d.Position) != nil {
		return errReadAgain
	}
	s.trust.damaged = append(s.trust.damaged, d)
	slices.SortFunc(s.trust.damaged, func(a, b *Damage) int { return cmp.Compare(a.Position, b.Position) })
	l.damage.found.Store(true)
	s.trust.publish()
	return nil
}

// VerifyDamage rereads the ranges of the log that are marked as damaged, and makes the intact ones
// readable again. A range can be intact if the disk returned wrong bytes only once, or if the
// operator has restored the file. The check of a range stops at its first invalid batch.
func (l *Log) VerifyDamage() {
	if len(l.Damages()) == 0 {
		return
	}
	l.structure.Lock() // keeps truncation, repair, compaction and deletion out
	defer l.structure.Unlock()
	list := *l.segments.Load()
	for _, d := range l.Damages() {
		s := list[floor(list, d.segment)]
		if l.checkRange(s, &d) == nil {
			l.repaired(s, d.Position, d.End)
			l.slog.Info("records that were reported as damaged are intact; they are served again", "file", d.File,
				"position", d.Position, "offset", d.Offset, "end_offset", d.EndOffset)
		}
	}
}

// checkRange rereads d, a byte range that is recorded as damaged. It returns nil if intact batches
// exactly fill the range. Their offsets must lie within the bounds of d, and their epochs must
// match the log's leader epochs. The batches outside the range are not read.
func (l *Log) checkRange(s *segment, d *Damage) error {
	s.mu.Lock()
	f, err := s.acquireUnused()
	s.mu.Unlock()
	if err != nil {
		return err
	}
	defer f.release()
	n := l.inspect(s, f, d.End, d.EndOffset, d.Offset)
	defer n.w.Close()
	_, _, bad, err := n.run(d.Position, d.End, func(int) error {
		if known := l.epochs.forOffset(n.next - 1); known >= 0 && n.epoch != known {
			return record.ErrCorrupt
		}
		return nil
	})
	return errors.Join(bad, err)
}
