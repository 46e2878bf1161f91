package rebuild

import (
	"fmt"
	"math"

	"gregor/internal/metadata"
)

// counter is a number that must never repeat. A recovery raises it in two ways, because it may not have seen the highest one.
//
// The margin covers nodes that were not given, and records that nobody has any more. The floor covers an earlier recovery that
// this one does not know of, which has added the same margin to the same number: it grows with the clock, faster than the number
// does in a cluster. A wrong clock only takes the second protection away.
type counter struct {
	name      string
	margin    int64
	perSecond int64 // growth of the floor
	limit     int64
}

var (
	// Floors of the 64-bit numbers stay below 2^53 for centuries, so that JSON and metrics show them exactly.
	offsets     = counter{name: "offset of the metadata log", margin: 1e9, perSecond: 1e5, limit: 1 << 62}
	producerIDs = counter{name: "producer id", margin: metadata.ProducerIDMargin, perSecond: metadata.ProducerIDsPerSecond, limit: math.MaxInt64 - 1<<40}
	epochs      = counter{name: "epoch", margin: 1e5, perSecond: 1, limit: math.MaxInt32 - 1<<21}
)

// IsRecovered reports whether metadata has numbers that only a recovery reaches.
func IsRecovered(image *metadata.Image) bool {
	return image.Offset() >= offsets.margin-1 && int64(image.Epoch()) >= epochs.margin
}

// above returns a number far above the highest known one. Near the limit the margin shrinks to half of what is left. A hundredth
// of it must remain: nodes recognize a recovered log by that gap in its epoch, see metalog.RecoveryEpochGap.
func (c counter) above(highest, nowMs int64) (int64, error) {
	highest = max(highest, 0)
	margin := min(c.margin, (c.limit-highest)/2)
	if margin < c.margin/100 {
		return 0, fmt.Errorf("a source has the %s %d, and there is no room above it; that source is probably damaged, so leave it out", c.name, highest)
	}
	return max(highest+margin, metadata.Floor(c.perSecond, nowMs)), nil
}
