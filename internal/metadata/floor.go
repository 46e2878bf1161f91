package metadata

const (
	floorsBeginMs = 1_767_225_600_000 // 2026-01-01
	// maxFloorMs caps the time since floorsBeginMs from which [Floor] derives the starting value of
	// a counter. The cap is 34 years, so that a clock that is far ahead uses up at most half of all
	// epochs.
	maxFloorMs = 1000 << 30
)

// ProducerIDsPerSecond is the assumed maximum rate at which producer ids are allocated. Pass it to
// [Floor] to get an id above all ids that may be in use.
const ProducerIDsPerSecond = 100_000

// ProducerIDMargin is the number of producer ids that a cluster skips after it has lost metadata.
// It covers the blocks of ids that were allocated in the lost records, whether for producers or as
// barriers (writes with which a broker finds the end of the metadata log).
const ProducerIDMargin = 1_000_000_000

// Floor returns a safe starting value for a counter that must never repeat, such as an epoch, when
// its highest value may have been lost. The result grows with the wall clock by perSecond, which
// must be faster than the counter grows. Controllers and gregor recover both use Floor, so each
// starts above the values that the other has issued.
func Floor(perSecond, nowMs int64) int64 {
	return min(nowMs-floorsBeginMs, maxFloorMs) * perSecond / 1000
}
