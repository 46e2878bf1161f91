package log

import (
	"cmp"
	"errors"
	"slices"

	"gregor/internal/protocol/record"
)

// Readers and the scrub hold no lock while they read, so a bad batch may be one that was changed under them. A size, an index entry
// or buffered bytes from before the change do not fit the file after it. Published bytes change in three ways:
//
//   - Retention, compaction and Close take the whole segment away. It is then marked as gone.
//   - A truncation holds Log.mu throughout, and raises the revision at its end.
//   - A repair raises the revision with the segment's mutex held, at the moment when it forgets the damage.
//
// A reader takes the revision before anything else, and believes a failure only if the revision is the same under Log.mu. No
// truncation runs at that moment, and one that overlapped the read would have ended since. Counting truncations at their beginning
// would miss the one that runs when the read begins.

// revision counts the finished truncations and repairs of a log.
type revision int64

func (l *Log) revision() revision { return revision(l.damage.rewrites.Load()) }

// rewrittenSince waits for a running truncation, and reports whether records may have changed since a revision was taken.
func (l *Log) rewrittenSince(seen revision) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.revision() != seen
}

// addDamage adds a damaged range to its segment. Errors: errGone; errReadAgain if the range is known, or may have changed.
func (l *Log) addDamage(s *segment, d *Damage, seen revision) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.gone || l.usable() != nil { // a truncation that has failed leaves offsets that do not fit the file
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

// VerifyDamage reads the damaged ranges again, and serves those that are intact. A read may have returned wrong bytes only once, or
// the operator may have restored the file. Of a range that is still damaged, only the first bad batch is read.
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

// checkRange returns nil if intact batches fill a damaged range exactly. The offsets of the range and the leader epochs of the log
// stand in for the neighbours, which a first check compares the batches with.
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
