package metadata

const (
	floorsBeginMs = 1_767_225_600_000 // 2026-01-01
	// maxFloorMs is 34 years. A clock that is far ahead uses up at most half of the epochs.
	maxFloorMs = 1000 << 30
)

// ProducerIDsPerSecond is the growth of the Floor of producer ids.
const ProducerIDsPerSecond = 100_000

// ProducerIDMargin is how many producer ids a cluster skips after it has lost metadata. It covers the blocks that brokers have taken
// since, for producers or as barriers.
const ProducerIDMargin = 1_000_000_000

// Floor returns a value for a number that must never repeat, although the highest one so far may be lost. It grows with the wall clock,
// faster than the number does in a cluster. Controllers and recoveries use the same one, so each lies above what the other has given out.
func Floor(perSecond, nowMs int64) int64 {
	return min(nowMs-floorsBeginMs, maxFloorMs) * perSecond / 1000
}
