package log

import (
	"errors"
	"fmt"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
)

// locatedError is a recovery error together with the damaged range that caused it.
type locatedError struct {
	error
	damage *Damage
}

func (l *locatedError) Error() string {
	d := l.damage
	return fmt.Sprintf("%v; %s is damaged from position %d, offset %d%s", l.error, d.File, d.Position, d.Offset, offlineAdvice)
}

func (l *locatedError) Unwrap() []error { return []error{l.error, l.damage} }

// locate finds the damaged bytes that made a recovery fail, and adds their location to the given
// error. If it finds none, the error gets no location.
//
// The damage may lie before the batch at which the recovery failed. Checksums do not cover offsets
// and leader epochs, so a wrong value may be noticed only at a later batch.
func (l *Log) locate(list []*segment, top int64, cause error) error {
	if !errors.Is(cause, ErrCorrupt) || errors.Is(cause, record.ErrOldMagic) {
		return cause
	}
	for i, s := range list {
		to := top
		if i+1 < len(list) {
			to = list[i+1].base
		}
		d, err := l.firstDamage(s, to)
		if err != nil {
			return errors.Join(cause, err)
		}
		if d != nil {
			return &locatedError{cause, d}
		}
	}
	return fmt.Errorf("%w%s", cause, offlineAdvice)
}

// firstDamage returns the first damaged range of a segment, or nil. It does not check the batches
// against the log's leader epoch cache, which is unreliable after a failed recovery. The cache may
// lack the latest epochs, or contain wrong epochs from damaged batches.
func (l *Log) firstDamage(s *segment, top int64) (*Damage, error) {
	f, err := s.acquire()
	if err != nil {
		return nil, err
	}
	defer f.release()
	n := &inspection{w: record.NewScanner(f, logfile.ScanChunk), base: s.base, size: s.size.Load(), top: top, next: s.base}
	reached, offset, bad, err := n.run(0, n.size, nil)
	n.w.Close()
	if err != nil || bad == nil {
		return nil, err
	}
	d := &Damage{
		Topic:     l.o.Topic,
		Partition: l.o.Partition,
		File:      s.path(logfile.LogSuffix),
		Position:  reached,
		Offset:    offset,
		Cause:     bad,
		segment:   s.base,
		top:       top,
	}
	d.End, d.EndOffset, err = nextIntact(f, reached, n.size, offset, s.base, top)
	return d, err
}

// RepairClosedFile is like Log.Repair, but works on the file of a log that is not open. If no
// intact batch follows the damage, it truncates the file instead.
func RepairClosedFile(fsys vfs.FS, d Damage, records []byte) (more bool, err error) {
	f, err := fsys.Reopen(d.File)
	if err != nil {
		return false, err
	}
	defer func() { _ = f.Close() }()
	if d.Tail() {
		if err := f.Truncate(d.Position); err != nil {
			return false, err
		}
		return false, f.Sync()
	}
	size, err := f.Size()
	if err != nil {
		return false, err
	}
	n := &inspection{w: record.NewScanner(f, logfile.ScanChunk), base: d.segment, size: size, top: d.top, next: d.Offset, epoch: -1}
	defer n.w.Close()
	fill, err := n.fill(d.Position, records)
	if err != nil || fill < 0 {
		return err == nil, err
	}
	return false, writeRange(f, records[:fill], d.Position)
}
