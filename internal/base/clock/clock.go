// Package clock provides state machines with the time in milliseconds, from a wall clock and a
// monotonic clock.
//
// The wall clock may jump by hours at any moment, forwards or backwards, when an operator or NTP
// sets it. Use it only for timestamps that are stored or shown. Sessions, locks and timers use the
// monotonic clock. A [time.Time] contains both readings, but UnixMilli drops the monotonic reading,
// so code that needs a deadline as a number uses a [Clock]. Code outside of state machines waits
// with [Sleep].
package clock

import "time"

// Time is a reading of the wall clock and the monotonic clock at the same moment.
type Time struct {
	// WallMs is the number of milliseconds since the Unix epoch.
	WallMs int64
	// MonotonicMs never jumps. It can only be compared with other readings of the same Clock.
	MonotonicMs int64
}

// MonotonicOf converts a stored wall-clock timestamp to monotonic time, using the difference
// between the two clocks at t. Callers convert a timestamp only once, so that later jumps of the
// wall clock do not change its age.
func (t Time) MonotonicOf(wallMs int64) int64 { return t.MonotonicMs - (t.WallMs - wallMs) }

// originMs is the monotonic time of a new Clock. It is far from zero, so that zero can mean "long
// ago". It is also decades from today's timestamps, so that a test notices when the two clocks are
// mixed up.
const originMs = 1 << 40

// Clock reads the wall clock and the monotonic clock. It may be copied, and is safe for concurrent
// use.
type Clock struct {
	now    func() time.Time
	wall   func() time.Time
	origin time.Time
}

// New returns a Clock that calls now() for monotonic time and wall() for wall-clock time. If nil,
// the first function defaults to [time.Now], and the second defaults to the first.
func New(now, wall func() time.Time) Clock {
	if now == nil {
		now = time.Now
	}
	if wall == nil {
		wall = now
	}
	return Clock{now: now, wall: wall, origin: now()}
}

// Now reads the wall clock and the monotonic clock.
func (c Clock) Now() Time { return Time{WallMs: c.WallMs(), MonotonicMs: c.MonotonicMs()} }

// WallMs returns the wall-clock time in Unix milliseconds. Use it for timestamps.
func (c Clock) WallMs() int64 { return c.wall().UnixMilli() }

// MonotonicMs returns the monotonic time in milliseconds. Use it for deadlines and ages.
func (c Clock) MonotonicMs() int64 { return originMs + c.now().Sub(c.origin).Milliseconds() }
