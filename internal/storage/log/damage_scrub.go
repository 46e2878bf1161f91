package log

import (
	"context"
	"errors"
)

// Scrub verifies segments, and records their damage. It begins with the segment that contains the
// given offset. It stops if either callback returns an error:
//   - run is called for each segment, and must call read to verify it. This lets the caller save
//     its progress, or give up on a hung disk.
//   - throttle is called with the size of each batch.
func (l Maintenance) Scrub(from int64, run func(base int64, read func() error) error, throttle func(int) error) error {
	list := *l.segments.Load()
	first := max(floor(list, from), 0)
	for i := first; i < len(list); i++ {
		if err := run(list[i].base, func() error { return l.scrubSegments(list[i:i+1], throttle) }); err != nil {
			return err
		}
	}
	if first == 0 {
		l.clearSuspects()
	}
	return nil
}

// RecheckSuspects verifies the segments in which damage was found before the broker restarted. Its
// reads are not throttled.
func (l Maintenance) RecheckSuspects(ctx context.Context) error {
	err := l.scrubSegments(l.suspectSegments(), func(int) error { return ctx.Err() })
	if err == nil {
		l.clearSuspects()
	}
	return err
}

// scrubSegments verifies all batches of the given segments, and records their damage. It calls
// throttle with the size of each batch, and stops if throttle returns an error.
func (l *Log) scrubSegments(list []*segment, throttle func(int) error) error {
	if err := l.Err(); err != nil {
		return err
	}
	for _, s := range list {
		err := l.scrubSegment(s, throttle)
		if err != nil && !errors.Is(err, errGone) {
			return l.writeFailed(err)
		}
	}
	return nil
}

func (l *Log) scrubSegment(s *segment, throttle func(int) error) error {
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
		// The file was truncated, so the position lo may now be inside a batch. Start over.
		if now := f.cuts.Load(); now != cuts {
			lo, first, cuts = 0, s.base, now
		}
		size := s.size.Load()
		top, err := l.topOf(s)
		if err != nil {
			return err
		}
		n := l.inspect(s, f, size, top, first)
		reached, offset, bad, err := n.run(lo, size, throttle)
		n.w.Close()
		if err != nil {
			return err
		}
		s.markVerified(lo, reached)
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
		} else if n.before >= 0 {
			// The log changed during the read, so no damage was recorded. Read again from the
			// previous batch.
			lo, first = n.before, n.beforeEnd
		}
	}
}
