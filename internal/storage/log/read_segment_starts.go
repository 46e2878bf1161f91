package log

import (
	"errors"
	"io/fs"
	"math"
	"slices"
)

// SegmentStarts returns the first offsets of up to n segments, in descending order. It begins with
// the last segment that starts below the offset end and was last written at or before timeMs. The
// records that only the remote tier has count as one segment that is older than any time.
func (l *Log) SegmentStarts(end, timeMs int64, n int) (offsets []int64, err error) {
	list, start := *l.segments.Load(), l.StartOffset()
	for _, s := range slices.Backward(list) {
		if len(offsets) >= n {
			return offsets, nil
		}
		first := max(s.base, start)
		matches := first < end
		if matches && len(offsets) == 0 && timeMs != math.MaxInt64 {
			writtenMs, err := l.fileTimestamp(s)
			if err != nil && !errors.Is(err, fs.ErrNotExist) { // retention may just have removed it
				return nil, err
			}
			matches = err == nil && writtenMs <= timeMs
		}
		if matches {
			offsets = append(offsets, first)
		}
		if first == start {
			return offsets, nil
		}
	}
	if len(offsets) < n && start < end {
		offsets = append(offsets, start)
	}
	return offsets, nil
}
