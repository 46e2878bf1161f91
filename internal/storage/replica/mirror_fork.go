package replica

import (
	"context"
	"errors"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
)

// Fork returns the offset from which the log of an opened topic and that of its former source may
// mean different things. A reverse sets the source's records aside from there on.
//
// That is the cut, or the start of the oldest transaction that a failover has aborted at the cut.
// The source may have committed that transaction. Its records would otherwise turn into aborted
// ones there, and so would be lost, together with those that they have replaced in a compaction.
//
// isExact is false if the log cannot prove the offset, or no longer has all records from there on.
// The leader epochs show too late a cut if the records around it were deleted or compacted away.
func (p *Partition) Fork(ctx context.Context) (offset int64, isExact bool, _ error) {
	s, err := p.MirrorState()
	l := p.log.Load()
	if err != nil || l == nil {
		return 0, false, err
	}
	offset, err = p.firstAbortedAtCut(ctx, l, &s)
	switch {
	case err != nil:
		return 0, false, err
	case offset == 0:
		return 0, true, nil
	case offset <= s.Start, s.CompactedTo > offset:
		return offset, false, nil
	case isRemote(l, s.Cut-1):
		return offset, true, nil // Tiered logs are not compacted.
	}
	last, err := OnDisk(p, func() (record.Batch, error) { return l.BatchAt(s.Cut - 1) })
	return offset, last != nil, err
}

// firstAbortedAtCut returns where the oldest transaction begins that was open at the cut, or the
// cut.
func (p *Partition) firstAbortedAtCut(ctx context.Context, l *log.Log, s *MirrorState) (int64, error) {
	switch m := p.manager.mirroredOf(p.id); {
	case m == nil || !m.Forced:
		return s.Cut, nil // A promotion aborts nothing.
	case s.Stable < s.Cut:
		return 0, errors.New("the markers of the failover are not committed yet; repeat the command")
	}
	aborted, err := p.abortedAt(ctx, l, s.Cut)
	first := s.Cut
	for _, txn := range aborted {
		if txn.LastOffset >= s.Cut {
			first = min(first, txn.FirstOffset)
		}
	}
	return first, err
}

// abortedAt returns the aborted transactions that span an offset. An ordinary read would not do,
// because it names only those that a consumer of its batches must skip.
func (p *Partition) abortedAt(ctx context.Context, l *log.Log, offset int64) ([]logfile.AbortedTxn, error) {
	if !isRemote(l, offset) {
		aborted, err := OnDisk(p, func() ([]logfile.AbortedTxn, error) { return l.LocalAborted(offset, offset+1) })
		if err != nil || !isRemote(l, offset) { // Local retention may have come first.
			return aborted, err
		}
	}
	tier, err := p.tier()
	if err != nil {
		return nil, err
	}
	read := log.RemoteRead{Offset: offset, Limit: l.LastStableOffset(), MaxBytes: 1, AtLeastOne: true, Committed: true, Spanning: true}
	for {
		got, err := tier.Read(l, read)
		got.Slice.Close()
		if err != nil || got.Pending == nil {
			return got.Aborted, err
		}
		if err := log.Await(ctx, got.Pending); err != nil {
			return nil, err
		}
	}
}
