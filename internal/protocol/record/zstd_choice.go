package record

import "sync/atomic"

// zstdChoice finds out whether zstd's default level is worth its time for the records of one partition. Level 1 takes two thirds of that
// time. Its result is a tenth larger for prose, but often smaller for records of one shape with numbers and ids. So a few batches are
// compressed both ways, and level 1 is used only while it does not lose.
//
// Concurrent batches may see an outdated choice. That costs only bytes or time.
type zstdChoice struct {
	untilTrial atomic.Int32 // batches
	fast       atomic.Bool
}

const (
	zstdFastLevel      = 1
	zstdBatchesOfTrial = 32 // for which the result of a trial holds
)

// compress appends one frame.
func (z *zstdChoice) compress(dst, src []byte) ([]byte, error) {
	if z.untilTrial.Add(-1) < 0 {
		z.untilTrial.Store(zstdBatchesOfTrial)
		return z.tryBoth(dst, src)
	}
	if z.fast.Load() {
		return appendZstd(dst, zstdFastLevel, src)
	}
	return appendZstd(dst, zstdDefaultLevel, src)
}

// tryBoth appends the smaller of the two frames, and remembers which it was.
func (z *zstdChoice) tryBoth(dst, src []byte) ([]byte, error) {
	fast, err := appendZstd(nil, zstdFastLevel, src)
	if err != nil {
		return dst, err
	}
	withDefault, err := appendZstd(dst, zstdDefaultLevel, src)
	if err != nil {
		return dst, err
	}
	// Equal sizes, as of a tiny batch, say nothing about the next one.
	wins := len(fast) < len(withDefault)-len(dst)
	z.fast.Store(wins)
	if wins {
		return append(dst, fast...), nil
	}
	return withDefault, nil
}
