package clock

import (
	"testing"
	"time"
)

func TestStepOfTheWallClockLeavesTheMonotonicClockAlone(t *testing.T) {
	now, step := time.UnixMilli(5_000_000), time.Duration(0)
	c := New(func() time.Time { return now }, func() time.Time { return now.Add(step) })
	before := c.Now()
	now, step = now.Add(time.Second), -time.Hour
	want := Time{WallMs: 1_401_000, MonotonicMs: before.MonotonicMs + 1000}
	if got := c.Now(); got != want {
		t.Errorf("a second later, with the wall clock an hour back, it is %+v, want %+v", got, want)
	}
}

func TestTimestampKeepsItsAgeOnTheMonotonicClock(t *testing.T) {
	now := Time{WallMs: 9000, MonotonicMs: 500}
	if got := now.MonotonicOf(8800); got != 300 {
		t.Errorf("a timestamp that is 200 ms old has the monotonic time %d, want 300", got)
	}
}
