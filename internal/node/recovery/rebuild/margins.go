package rebuild

import (
	"fmt"
	"math"

	"gregor/internal/metadata"
)

// counter describes a kind of number that must never repeat, such as an epoch. A recovery may not
// have seen the highest value in use, so it raises the number in two ways.
//
// It adds a margin, which covers nodes that are not among the sources, and records that are lost.
// It also applies a floor, which grows with the wall clock, faster than the number grows in a
// cluster. The floor covers an unknown earlier recovery from the same backup, which has added the
// same margin to the same value. A wrong clock defeats only the floor.
type counter struct {
	name      string
	margin    int64
	perSecond int64 // the growth per second of the clock-based minimum value
	limit     int64
}

var (
	// A recovery raises each number to at least a minimum that grows by perSecond with the wall
	// clock. For offsets and producer ids, that minimum stays below 2^53 for centuries, so JSON and
	// metrics show them exactly.
	offsets     = counter{name: "offset of the metadata log", margin: 1e9, perSecond: 1e5, limit: 1 << 62}
	producerIDs = counter{
		name:      "producer id",
		margin:    metadata.ProducerIDMargin,
		perSecond: metadata.ProducerIDsPerSecond,
		limit:     math.MaxInt64 - 1<<40,
	}
	epochs = counter{name: "epoch", margin: 1e5, perSecond: 1, limit: math.MaxInt32 - 1<<21}
)

// IsRecovered reports whether the offset and the epoch of an image are so high that it must stem
// from a recovery.
func IsRecovered(image *metadata.Image) bool {
	return image.Offset() >= offsets.margin-1 && int64(image.Epoch()) >= epochs.margin
}

// above returns a number far above highest. Near the limit, the margin shrinks to half of the
// remaining range. above fails if that is less than a hundredth of the usual margin, because nodes
// recognize a recovered log by the gap in its epoch: see metalog.RecoveryEpochGap.
func (c counter) above(highest, nowMs int64) (int64, error) {
	highest = max(highest, 0)
	margin := min(c.margin, (c.limit-highest)/2)
	if margin < c.margin/100 {
		return 0, fmt.Errorf("a source has the %s %d, and there is no room above it; that source is probably damaged, so leave it out",
			c.name, highest)
	}
	return max(highest+margin, metadata.Floor(c.perSecond, nowMs)), nil
}
