package replica

import (
	"errors"
	"math"

	"gregor/internal/storage/log"
)

// follow makes a future log a prefix of the replica's log, after that was truncated or its start has moved.
func follow(l, f *log.Log) error {
	localStart := l.LocalStartOffset()
	if localStart > f.EndOffset() || localStart < f.LocalStartOffset() || l.StartOffset() < f.StartOffset() {
		if err := beginAgain(l, f); err != nil {
			return err
		}
	}
	for {
		to := min(f.EndOffset(), l.EndOffset())
		if last := f.LatestEpoch(); last >= 0 {
			switch epoch, end := l.EndOffsetForEpoch(last); {
			case last > l.LatestEpoch(): // the newest epoch was truncated away, and nothing has come since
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
		return f.DoubtStart()
	}
	return nil
}

// beginAgain empties a future log, and lets it continue where the local records of the replica's log begin. Remote records are not
// copied. The future log must still start where they do: after the switch a higher start would delete them.
func beginAgain(l, f *log.Log) error {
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

// copyOnce appends the next batches, and returns their size.
func copyOnce(l, f *log.Log) (int, error) {
	from := f.EndOffset()
	s, err := l.Read(from, l.EndOffset(), moveBytes, true)
	if errors.Is(err, log.ErrNotLocal) { // local retention was faster; the next step begins again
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
	// A follower may have truncated its log before the read. Then these batches continue other records than those of the copy, and no
	// later comparison would show it, because each looks only at the last epoch.
	if err := follow(l, f); err != nil || f.EndOffset() != from {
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
