package metadata

const (
	floorsBeginMs = 1_767_225_600_000 // 2026-01-01
	// maxFloorMs, about 34 years, caps the elapsed time that [Floor] uses. Even if the clock is far
	// ahead, an epoch then starts in the lower half of its range, far from overflow.
	maxFloorMs = 1000 << 30
)

// ProducerIDsPerSecond is the assumed maximum rate at which producer ids are allocated. Pass it to
// [Floor] to get an id above all ids that may be in use.
const ProducerIDsPerSecond = 100_000

// ProducerIDMargin is the number of producer ids that a cluster skips after it has lost metadata,
// because the lost records may have allocated blocks of ids.
//
// The margin is large because not only producers use up ids. A broker also allocates a block when
// it needs a harmless write to find the end of the metadata log.
const ProducerIDMargin = 1_000_000_000

// Floor returns a safe starting value for a counter that must never repeat, such as an epoch, when
// its highest value may have been lost.
//
// The value is derived from the wall clock, and rises by perSecond every second. The counter must
// rise more slowly than that. The result is then above all values issued so far, even if the
// counter has been restarted from Floor before.
func Floor(perSecond, nowMs int64) int64 {
	return min(nowMs-floorsBeginMs, maxFloorMs) * perSecond / 1000
}
