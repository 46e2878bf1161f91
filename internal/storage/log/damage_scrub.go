package log

import (
	"errors"
	"maps"
	"slices"
)

// scrubSegments checks all batches of some segments, and notes their damage. pay is called for each batch, and may end the work.
func (l *Log) scrubSegments(list []*segment, pay func(int) error) error {
	if err := l.Err(); err != nil {
		return err
	}
	for _, s := range list {
		err := l.scrubSegment(s, pay)
		if err != nil && !errors.Is(err, errGone) {
			return l.writeFailed(err)
		}
	}
	return nil
}

func (l *Log) scrubSegment(s *segment, pay func(int) error) error {
	s.mu.Lock()
	f, err := s.acquireUnused()
	s.mu.Unlock()
	if err != nil {
		return err
	}
	defer f.release()
	lo, first, cuts := int64(0), s.base, f.cuts.Load()
	for {
		seen := l.revision()
		if now := f.cuts.Load(); now != cuts { // after a truncation lo may be inside a batch
			lo, first, cuts = 0, s.base, now
		}
		size := s.size.Load()
		top, err := l.topOf(s)
		if err != nil {
			return err
		}
		n := l.inspect(s, f, size, top, first)
		reached, offset, bad, err := n.run(lo, size, pay)
		n.w.Close()
		if err != nil {
			return err
		}
		s.checked(lo, reached)
		if bad == nil {
			return nil
		}
		if s.trust.around(reached) == nil {
			if err := l.damagedAt(s, f, seen, size, top, reached, offset, bad); !errors.Is(err, errReadAgain) {
				return err
			}
		}
		if known := s.trust.around(reached); known != nil {
			lo, first = known.End, known.EndOffset
		} else if n.before >= 0 { // the log has changed, so the batch is read again, with the one before it
			lo, first = n.before, n.beforeEnd
		}
	}
}

func (d *Dirs) noteDamaged(l *Log) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.damaged == nil {
		d.damaged = map[*Log]struct{}{}
	}
	d.damaged[l] = struct{}{}
}

// Damaged lists the logs with known damage.
func (d *Dirs) Damaged() (list []*Log) {
	d.mu.Lock()
	noted := slices.Collect(maps.Keys(d.damaged))
	d.mu.Unlock()
	for _, l := range noted {
		d.mu.Lock()
		if d.logs[partitionKey{l.Topic(), l.Partition()}].l != l {
			delete(d.damaged, l)
			l = nil
		}
		d.mu.Unlock()
		switch {
		case l == nil:
		case len(l.Damages()) > 0:
			list = append(list, l)
		default:
			d.forgetDamaged(l)
		}
	}
	return list
}

// forgetDamaged removes a log without damage from the list. If new damage is found at the same time, the log is added again.
func (d *Dirs) forgetDamaged(l *Log) {
	l.rememberDamage()
	d.mu.Lock()
	delete(d.damaged, l)
	d.mu.Unlock()
	if len(l.Damages()) > 0 {
		d.noteDamaged(l)
	}
}
