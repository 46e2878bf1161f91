package replica

import (
	"errors"
	"math"

	"gregor/internal/storage/log"
)

// alignFuture makes the future log f a prefix of the replica's log l again, after l was truncated
// or its start offset has moved. It compares leader epochs, as a follower does with its leader.
func alignFuture(l, f *log.Log) error {
	// Read the note first, and store it last. It may say that l has obeyed a reverse, which is true
	// of f only after f has followed that truncation.
	note := l.MirrorNote()
	localStart := l.LocalStartOffset()
	if localStart > f.EndOffset() || localStart < f.LocalStartOffset() || l.StartOffset() < f.StartOffset() {
		if err := resetFuture(l, f); err != nil {
			return err
		}
	}
	for {
		to := min(f.EndOffset(), l.EndOffset())
		if last := f.LatestEpoch(); last >= 0 {
			switch epoch, end := l.EndOffsetForEpoch(last); {
			// The future log ends in an epoch that has been truncated from the current log l, and l
			// has no newer epoch.
			case last > l.LatestEpoch():
				if _, below := f.EndOffsetForEpoch(l.LatestEpoch()); below >= 0 {
					to = min(to, below)
				} else {
					to = min(to, f.StartOffset())
				}
			case epoch == last:
				to = min(to, end)
			default:
				_, below := f.EndOffsetForEpoch(epoch)
				to = min(to, end, max(below, f.StartOffset()))
			}
		}
		if to >= f.EndOffset() {
			break
		}
		if err := f.TruncateTo(to); err != nil {
			return err
		}
	}
	if start := l.StartOffset(); start > f.StartOffset() {
		if err := f.SetStartOffset(start); err != nil {
			return err
		}
	}
	if l.StartInDoubt() {
		if err := f.DoubtStart(); err != nil {
			return err
		}
	}
	return f.NoteMirror(note)
}

// resetFuture empties the future log f, and positions it at the first local record of the current
// log l. Records in tiered storage are not copied, but f must keep the log start offset of l.
// Otherwise these records would be deleted once f replaces l.
func resetFuture(l, f *log.Log) error {
	start := l.StartOffset()
	if !l.HasRemotePart() {
		return f.TruncateFullyAndStartAt(start)
	}
	state, err := l.RemoteState()
	if err != nil {
		return err
	}
	return f.ContinueAfter(state)
}

// copyOnce copies the next batches from l to the future log f, and returns their size.
func copyOnce(l, f *log.Log) (int, error) {
	from := f.EndOffset()
	s, err := l.Read(from, l.EndOffset(), moveBytes, true)
	// Local retention has deleted the records that were to be copied next. The next call of
	// alignFuture restarts the copy at the first local record of l.
	if errors.Is(err, log.ErrNotLocal) {
		return 0, nil
	}
	if err != nil || s.Len() == 0 {
		return 0, err
	}
	defer s.Close()
	b, err := s.Bytes()
	if err != nil {
		return 0, err
	}
	// Before appending, check again that the future log f is a prefix of the current log l. If this
	// replica is a follower, it may have truncated l and fetched other records since the last
	// check. f would then end with stale records. Once new batches follow those records, no check
	// can find them, because it compares only the last leader epoch.
	if err := alignFuture(l, f); err != nil || f.EndOffset() != from {
		return 0, err
	}
	_, err = f.AppendFollower(b)
	if errors.Is(err, log.ErrUnexpectedOffset) {
		err = appendAcrossStart(f, b, math.MaxInt32, err)
	}
	if err != nil {
		return 0, err
	}
	f.SetHighWatermark(l.HighWatermark())
	return len(b), nil
}
