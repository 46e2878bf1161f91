package replica

import (
	"context"
	"errors"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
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
	offset, err = p.firstAbortedAtCut(ctx, &s)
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
func (p *Partition) firstAbortedAtCut(ctx context.Context, s *MirrorState) (int64, error) {
	switch m := p.manager.mirroredOf(p.id); {
	case m == nil || !m.Forced:
		return s.Cut, nil // A promotion aborts nothing.
	case s.Stable < s.Cut:
		return 0, errors.New("the markers of the failover are not committed yet; repeat the command")
	}
	read := ReadOptions{
		Offset: s.Cut, MaxBytes: 1, AtLeastOne: true, Committed: true, LeaderEpoch: s.LeaderEpoch, LastFetchedEpoch: NoEpoch,
	}
	for {
		res, err := OnDisk(p, func() (ReadResult, error) {
			res, err := p.Read(read)
			res.Slice.Close()
			return res, err
		})
		if err == nil && res.Pending != nil {
			err = log.Await(ctx, res.Pending)
		}
		if err != nil {
			return 0, err
		}
		if res.Pending != nil {
			continue
		}
		first := s.Cut
		for _, txn := range res.Aborted {
			if txn.LastOffset >= s.Cut {
				first = min(first, txn.FirstOffset)
			}
		}
		return first, nil
	}
}
