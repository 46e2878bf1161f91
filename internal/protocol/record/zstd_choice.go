package record

import "sync/atomic"

// zstdChoice chooses between zstd's level 1 and its default level for one partition. Level 1 takes
// two thirds of the time. Its output is a tenth larger for prose, but often smaller for uniform
// records with numbers and ids. So an occasional batch is compressed at both levels as a trial, and
// level 1 is used only while it gives the smaller result.
//
// Concurrent batches may see an outdated choice, which costs only space or time.
type zstdChoice struct {
	untilTrial atomic.Int32 // untilTrial counts down the batches until both levels are tried again.
	fast       atomic.Bool
}

const (
	zstdFastLevel = 1
	// zstdBatchesOfTrial is the number of batches between two comparisons of the compression
	// levels.
	zstdBatchesOfTrial = 32
)

// compress appends src as one zstd frame, at the currently chosen level.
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

// tryBoth compresses src at both levels, appends the smaller frame, and remembers which level won.
func (z *zstdChoice) tryBoth(dst, src []byte) ([]byte, error) {
	fast, err := appendZstd(nil, zstdFastLevel, src)
	if err != nil {
		return dst, err
	}
	withDefault, err := appendZstd(dst, zstdDefaultLevel, src)
	if err != nil {
		return dst, err
	}
	// The default level wins a tie. Tiny batches often tie, which says nothing about later batches.
	wins := len(fast) < len(withDefault)-len(dst)
	z.fast.Store(wins)
	if wins {
		return append(dst, fast...), nil
	}
	return withDefault, nil
}
