package controller

import (
	"time"

	"gregor/internal/base/timing"
)

// commitTimer measures the time from an append until it is committed and applied. It samples one
// append at a time.
type commitTimer struct {
	times  timing.Histogram
	offset int64
	epoch  int32
	// began is when the append that is being timed started. It is zero if none is being timed.
	began time.Time
}

func (t *commitTimer) begin(offset int64, epoch int32, now time.Time) {
	if t.began.IsZero() || t.epoch != epoch {
		t.offset, t.epoch, t.began = offset, epoch, now
	}
}

func (t *commitTimer) end(committed int64, epoch int32, now time.Time) {
	if !t.began.IsZero() && t.epoch == epoch && committed >= t.offset {
		t.times.Add(now.Sub(t.began))
		t.began = time.Time{}
	}
}

// CommitTimes returns a histogram of how long metadata changes took to commit while this node was
// the active controller.
func (c *Controller) CommitTimes() timing.Counts { return timing.Read(&c.commits.times) }
