package rebuild

import (
	"fmt"
	"math"

	"gregor/internal/metadata"
)

// counter describes a kind of number that must never repeat, such as an epoch. A recovery of the
// metadata raises the number in two ways:
//   - It adds a margin to the highest value that it has found. Higher values may exist in lost
//     records, or on nodes that the recovery has not read.
//   - It applies a floor that depends on the wall clock, so that two recoveries from the same
//     backup do not arrive at the same value. The floor grows faster than the number does in a
//     running cluster.
//
// If the clock is wrong, the margin still applies.
type counter struct {
	name      string
	margin    int64
	perSecond int64 // the growth per second of the clock-based minimum value
	limit     int64
}

var (
	// A metadata recovery raises each of these counters to at least a floor that depends on the
	// wall clock. The floor grows by perSecond every second. For offsets and producer ids it stays
	// below 2^53 for centuries, so JSON and metrics show their values exactly.
	offsets     = counter{name: "offset of the metadata log", margin: 1e9, perSecond: 1e5, limit: 1 << 62}
	producerIDs = counter{
		name:      "producer id",
		margin:    metadata.ProducerIDMargin,
		perSecond: metadata.ProducerIDsPerSecond,
		limit:     math.MaxInt64 - 1<<40,
	}
	epochs = counter{name: "epoch", margin: 1e5, perSecond: 1, limit: math.MaxInt32 - 1<<21}
)

// IsRecovered reports whether the metadata has been through a disaster recovery. A recovery adds
// large margins to the offset and the epoch, so IsRecovered checks whether both are that high.
func IsRecovered(image *metadata.Image) bool {
	return image.Offset() >= offsets.margin-1 && int64(image.Epoch()) >= epochs.margin
}

// above returns the value at which a counter, such as an epoch, continues after a metadata
// recovery. The result exceeds the highest known value by at least c.margin. Close to c.limit, the
// margin shrinks to half of the remaining range.
//
// It fails if the margin falls below a hundredth of c.margin. The jump must be large, because nodes
// recognize a recovered log by the jump in its epoch (see metalog.RecoveryEpochGap).
func (c counter) above(highest, nowMs int64) (int64, error) {
	highest = max(highest, 0)
	margin := min(c.margin, (c.limit-highest)/2)
	if margin < c.margin/100 {
		return 0, fmt.Errorf("a source has the %s %d, and there is no room above it; that source is probably damaged, so leave it out",
			c.name, highest)
	}
	return max(highest+margin, metadata.Floor(c.perSecond, nowMs)), nil
}
