package log

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/record"
)

// ErrNoFit means that another replica's batches do not match the damaged or missing range that they
// should fill.
var ErrNoFit = errors.New("the batches do not fit the damaged range")

// Repair overwrites a damaged byte range with another replica's batches, which start at d.Offset.
// This works because replicas store identical bytes unless they were compacted. To prove that they
// fit, the batches must end exactly at the end of the segment, or one of them must equal the intact
// local batch at its position.
//
// If the batches end before the damage does, Repair writes nothing and returns more=true. The
// caller must then call again with more batches, starting at the same offset. If Repair returns
// false and nil, the repair is durable, or the damage no longer exists.
//
// Errors: ErrNoFit, ErrNoSpace, ErrDirOffline, ErrClosed.
func (l *Log) Repair(d Damage, records []byte) (more bool, err error) {
	l.structure.Lock() // keeps truncation, compaction and deletion out; appends continue
	defer l.structure.Unlock()
	l.mu.Lock()
	err = l.usable()
	list := *l.segments.Load()
	i := floor(list, d.segment)
	l.mu.Unlock()
	if err != nil {
		return false, err
	}
	if i < 0 || list[i].base != d.segment {
		return false, nil // The damaged segment has been deleted.
	}
	s := list[i]
	s.mu.Lock()
	known := s.trust.at(d.Position)
	s.mu.Unlock()
	if known == nil || known.Offset != d.Offset {
		return false, nil
	}
	top, err := l.topOf(s)
	if err != nil {
		return false, err
	}
	f, err := s.acquire()
	if err != nil {
		return false, l.writeFailed(err)
	}
	defer f.release()
	size := s.size.Load()
	n := l.inspect(s, f, size, top, d.Offset)
	fill, err := n.fill(d.Position, records)
	n.w.Close()
	if err != nil || fill < 0 {
		return err == nil, err
	}
	if err := writeRange(f, records[:fill], d.Position); err != nil {
		return false, l.writeFailed(err)
	}
	l.repaired(s, d.Position, d.Position+fill)
	if l.o.Repaired != nil {
		l.o.Repaired.Add(1)
	}
	l.slog.Warn("damaged records repaired", "file", d.File, "position", d.Position, "bytes", fill, "offset", d.Offset, "cause", d.Cause)
	return false, nil
}

// fill returns how many bytes of records are needed to overwrite the damage that starts at pos, or
// -1 if there are not enough. The records come from another replica, and may end with an incomplete
// batch.
func (n *inspection) fill(pos int64, records []byte) (int64, error) {
	at := pos
	for rest := records; at < n.size; {
		b, next, err := record.Next(rest)
		if errors.Is(err, record.ErrTruncated) || err == nil && len(b) == 0 {
			return -1, nil
		}
		if err == nil {
			n.base = min(n.base, b.BaseOffset())
			if err = b.CheckCRC(); err == nil {
				err = n.follows(b)
			}
		}
		if err != nil {
			return 0, fmt.Errorf("%w: %w", ErrNoFit, err)
		}
		if at > pos {
			if here, err := n.w.Batch(at, n.size); err == nil && here.CheckCRC() == nil && bytes.Equal(here, b) {
				return at - pos, nil
			}
		}
		if at+int64(len(b)) > n.size {
			return 0, fmt.Errorf("%w: the batch at offset %d reaches beyond the segment's end", ErrNoFit, b.BaseOffset())
		}
		at += int64(len(b))
		n.next, n.epoch, n.gap = b.NextOffset(), b.LeaderEpoch(), false
		rest = next
		if len(rest) == 0 && at < n.size {
			return -1, nil
		}
	}
	return at - pos, nil
}

// writeRange overwrites a part of a file and syncs it.
func writeRange(f vfs.File, b []byte, pos int64) error {
	if _, err := f.WriteAt(b, pos); err != nil {
		return err
	}
	return f.Sync()
}

// repaired is called after the bytes [from, to) of a segment file were repaired. It removes that
// range from the segment's list of damage. If no damage remains and the indexes were built without
// the damaged batches, it rebuilds them.
func (l *Log) repaired(s *segment, from, to int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	l.damage.rewrites.Add(1)
	l.damage.repairs.Add(1)
	s.trust.damaged = slices.DeleteFunc(s.trust.damaged, func(d *Damage) bool { return d.Position >= from && d.Position < to })
	s.trust.publish()
	if s.trust.holes && len(s.trust.damaged) == 0 && s.loaded {
		s.loaded = false
		if s.rebuild() == nil {
			s.loaded = true
		}
	}
}
