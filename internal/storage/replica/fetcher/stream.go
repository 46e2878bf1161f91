package fetcher

import (
	"math/bits"
	"time"

	"gregor/internal/protocol/fetchstream"
	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// stream is the follower's side of a fetch session in which the leader sends on without waiting for
// the next position (docs/decisions/0047-replication-as-a-stream.md).
type stream struct {
	// isOn is set if the leader has agreed to a stream for the current session.
	isOn bool
	// sentDepth is how many requests the last fetch allowed the leader to keep.
	sentDepth int
	roundTrip roundTrip

	// These fields are memory that each request reuses. A request is encoded before the next one is
	// built.
	modes []byte
	field []byte
	tags  kmsg.Tags
}

// depth returns how many fetches to keep waiting at the leader.
func (s *stream) depth() int {
	if !s.isOn {
		return 1
	}
	return depthFor(s.roundTrip.estimate())
}

const (
	// leastStreamedRoundTrip is the round trip below which one waiting fetch is best. More fetches
	// would only split the records into more responses.
	leastStreamedRoundTrip = time.Millisecond
	// timePerFetch is the share of a round trip that one waiting fetch covers.
	timePerFetch = 250 * time.Microsecond
)

// depthFor returns the number of waiting fetches for a round trip. It is a power of two, so that
// small changes of the round trip do not change it.
func depthFor(roundTrip time.Duration) int {
	if roundTrip < leastStreamedRoundTrip {
		return 1
	}
	fetches := uint(min(roundTrip/timePerFetch, fetchstream.MaxDepth))
	return 1 << (bits.Len(fetches) - 1)
}

// addField adds the stream's field to a request, with the modes that were collected in s.modes.
func (s *stream) addField(req *kmsg.FetchRequest, unanswered int, idleWait time.Duration) {
	terms := fetchstream.Request{
		Depth:      s.sentDepth,
		Unanswered: unanswered,
		RoundTrip:  s.roundTrip.estimate(),
		IdleWait:   idleWait,
		Modes:      s.modes,
	}
	s.field = terms.Append(s.field[:0])
	s.tags.Set(wire.FetchStreamTag, s.field)
	req.UnknownTags = s.tags
}

// roundTrip estimates the time to a leader and back. Waiting and work can only lengthen a sample,
// so the estimate is the smallest recent sample.
type roundTrip struct {
	// current and previous are the smallest samples of the current period and of the one before.
	current, previous time.Duration
	periodBegan       time.Time
}

const (
	roundTripPeriod = time.Second
	// maxHeld limits the time that the leader may have held a request whose round trip counts. The
	// two brokers measure with different clocks, whose speeds differ a little.
	maxHeld = time.Second
)

func (r *roundTrip) estimate() time.Duration { return min(r.current, r.previous) }

// add counts the round trip of a request that was sent at the given time, and that the leader has
// held for the given duration.
func (r *roundTrip) add(sent time.Time, held time.Duration, now time.Time) {
	if held > maxHeld {
		return
	}
	sample := max(now.Sub(sent)-held, 0)
	switch {
	case r.periodBegan.IsZero():
		*r = roundTrip{current: sample, previous: sample, periodBegan: now}
	case now.Sub(r.periodBegan) >= roundTripPeriod:
		*r = roundTrip{current: sample, previous: r.current, periodBegan: now}
	default:
		r.current = min(r.current, sample)
	}
}
