// Package clock gives state machines the time in milliseconds, by two clocks.
//
// The wall clock may step by hours at any moment, forwards or backwards, when an operator or NTP sets it. So it is only for
// timestamps that are stored or shown. Sessions, locks and timers use the monotonic clock. A [time.Time] has both readings, but
// UnixMilli drops the monotonic one; code that needs a number for a deadline takes it from here. Shells wait with [Sleep].
package clock

import "time"

// Time is one moment.
type Time struct {
	WallMs int64 // since the Unix epoch
	// MonotonicMs never steps. It can only be compared with other times of the same Clock.
	MonotonicMs int64
}

// MonotonicOf returns the monotonic time of a stored timestamp, as far as the wall clock can tell at this moment. Callers convert
// a timestamp once, so that later steps do not change its age.
func (t Time) MonotonicOf(wallMs int64) int64 { return t.MonotonicMs - (t.WallMs - wallMs) }

// originMs is the monotonic time of a new Clock. It is far from zero, so that zero can mean "long ago". It is also decades from
// today's timestamps, so that a test notices when the two clocks are mixed up.
const originMs = 1 << 40

// Clock reads both clocks. It can be copied, and used by several goroutines.
type Clock struct {
	now    func() time.Time
	wall   func() time.Time
	origin time.Time
}

// New returns a Clock. Differences of the times of now are the monotonic clock; nil is [time.Now]. wall is the wall clock; nil is now.
func New(now, wall func() time.Time) Clock {
	if now == nil {
		now = time.Now
	}
	if wall == nil {
		wall = now
	}
	return Clock{now: now, wall: wall, origin: now()}
}

// Now returns the time by both clocks.
func (c Clock) Now() Time { return Time{WallMs: c.WallMs(), MonotonicMs: c.MonotonicMs()} }

// WallMs returns the time for a timestamp.
func (c Clock) WallMs() int64 { return c.wall().UnixMilli() }

// MonotonicMs returns the time for a deadline or an age.
func (c Clock) MonotonicMs() int64 { return originMs + c.now().Sub(c.origin).Milliseconds() }
