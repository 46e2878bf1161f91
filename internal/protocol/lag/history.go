package lag

import "slices"

// history contains samples of a partition's last stable offset, oldest first. It tells when a
// record became readable, whatever the record's timestamp says.
type history []point

type point struct{ ms, end int64 }

const maxPoints = 32

// with returns the history with the sample p appended. If the history is full, it drops the sample
// whose two neighbors are closest in time, relative to the sample's age. So the samples become
// sparser as they get older.
func (h history) with(p point) history {
	for len(h) > 0 && (h[len(h)-1].end > p.end || h[len(h)-1].ms > p.ms) {
		h = h[:len(h)-1] // The log was truncated, or the clock was set back.
	}
	switch n := len(h); {
	case n > 1 && p.end == h[n-2].end: // While the partition is idle, keep only the first and the last point.
		h = h[:n-1]
	case n == maxPoints:
		gap := func(i int) float64 { return float64(h[i+1].ms-h[i-1].ms) / float64(p.ms-h[i].ms+1) }
		closest := 1
		for i := 2; i < n-1; i++ {
			if gap(i) < gap(closest) {
				closest = i
			}
		}
		h = slices.Delete(h, closest, closest+1)
	}
	return append(h, p)
}

// around returns the samples before and after a time. before is zero if the history begins later.
// The history must not be empty.
func (h history) around(ms int64) (before, after point) {
	for _, after = range h {
		if after.ms > ms {
			break
		}
		before = after
	}
	return before, after
}

// firstRecord is what a log knows about the first record that waits. Times below 1 are unknown.
type firstRecord struct {
	offset      int64
	timestampMs int64
	// The record's file was written between these two times.
	begunMs, writtenMs int64
	logCreatedMs       int64 // known only if the timestamp is older than the file
}

// arrivalMs estimates when a record became readable. sinceMs is Question.SinceMs. The history must
// end with a sample of the present.
func (h history) arrivalMs(r firstRecord, sinceMs int64) int64 {
	i := slices.IndexFunc(h, func(p point) bool { return p.end > r.offset })
	switch {
	case i < 0: // The group reads beyond an open transaction.
		return r.arrivalBefore(h[len(h)-1].ms, sinceMs)
	case i == 0:
		return r.arrivalBefore(h[0].ms, sinceMs)
	}
	before, after := h[i-1], h[i]
	if before.ms <= r.timestampMs && r.timestampMs <= after.ms {
		return r.timestampMs
	}
	laterShare := float64(after.end-r.offset-1) / float64(after.end-before.end)
	return after.ms - int64(float64(after.ms-before.ms)*laterShare)
}

// deliveryMs is how much older than its file a true timestamp may be. It is the default of a
// producer's delivery.timeout.ms.
const deliveryMs = 120_000

// arrivalBefore estimates the arrival of a record that no two samples enclose, as after a restart.
//
// The timestamp is believed if it is younger than the record's file. It is also believed if it is
// younger than the group's last progress, because the file may be a later copy. Otherwise the
// record has waited for as long as the group has stood still, within the times of the file.
// But a log that is younger than the progress is a copy, as after a reassignment, and the record
// may be older than all its files.
func (r firstRecord) arrivalBefore(latestMs, sinceMs int64) int64 {
	if r.writtenMs > 0 {
		latestMs = min(latestMs, r.writtenMs)
	}
	fitsFile := r.begunMs > 0 && r.timestampMs >= r.begunMs-deliveryMs
	fitsGroup := sinceMs > 0 && r.timestampMs >= sinceMs
	switch {
	case (fitsFile || fitsGroup) && r.timestampMs <= latestMs+deliveryMs:
		return min(r.timestampMs, latestMs)
	case sinceMs > 0 && sinceMs < r.logCreatedMs:
		return min(sinceMs, latestMs)
	case sinceMs > 0:
		return min(max(sinceMs, r.begunMs), latestMs)
	}
	return latestMs
}
