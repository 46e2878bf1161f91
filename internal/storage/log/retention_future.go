package log

import (
	"fmt"
	"sync/atomic"
	"time"
)

// Retention by time deletes segments from the start of the log, each when its largest timestamp is
// old enough. So a single record that is dated a year ahead keeps its segment and all later
// segments for an extra year. With min.compaction.lag.ms, it delays their compaction as well.

const (
	// A future timestamp causes a warning if it is ahead of the clock by more than a threshold. The
	// threshold is the retention time or the compaction lag, clamped to these bounds. minFuture
	// allows for clock skew, and maxFuture is Kafka's default for message.timestamp.after.max.ms.
	minFuture = time.Minute
	maxFuture = time.Hour
)

// retentionState holds the problems that the last retention check has found.
type retentionState struct {
	failure atomic.Pointer[error]
	future  atomic.Pointer[futureSegment]
}

// futureSegment is a segment whose largest timestamp blocks retention or compaction.
type futureSegment struct {
	base, end   int64 // base and end bound the segment's offsets.
	timestampMs int64
	compaction  bool // compaction is true if compaction is blocked, and false for retention.
}

func (f *futureSegment) blocked() string {
	if f.compaction {
		return "compaction"
	}
	return "retention"
}

func (f *futureSegment) timestamp() string {
	return time.UnixMilli(f.timestampMs).UTC().Format(time.RFC3339)
}

func (f *futureSegment) String() string {
	return fmt.Sprintf("%s waits for the segment with the offsets %d to %d, which has the timestamp %s",
		f.blocked(), f.base, f.end-1, f.timestamp())
}

// waitMs returns how old a segment must be before retention deletes it. If the compaction argument
// is true, it returns the minimum age for compaction instead. The second result is false if the age
// does not matter.
func (l *Log) waitMs(cfg *Config, compaction bool) (int64, bool) {
	if compaction {
		return cfg.MinCompactionLagMs, cfg.CleanupCompact && cfg.MinCompactionLagMs > 0
	}
	limits := l.retentionOf(cfg)
	// In a tiered topic, a future timestamp does not delay local.retention.ms. It delays only
	// retention.ms.
	if limits.local {
		return cfg.RetentionMs, cfg.CleanupDelete && cfg.RetentionMs >= 0
	}
	return limits.ms, limits.ms >= 0
}

// stillBlocks reports whether the segment f still holds up retention or compaction. It does if it
// is still part of the log, and its timestamp is further in the future than the topic's current
// settings tolerate.
func (f *futureSegment) stillBlocks(l *Log, now time.Time) bool {
	wait, waits := l.waitMs(l.Config(), f.compaction)
	tolerated := min(max(wait, minFuture.Milliseconds()), maxFuture.Milliseconds())
	return waits && f.timestampMs-now.UnixMilli() > tolerated && l.LocalStartOffset() < f.end && f.base < l.EndOffset()
}

// reviewTimestamps looks for a segment whose future timestamp blocks retention or compaction, and
// warns once per segment.
func (l *Log) reviewTimestamps() {
	f := l.findFutureSegment()
	before := l.retention.future.Swap(f)
	if f != nil && (before == nil || before.base != f.base) {
		l.slog.Warn("a timestamp in the future keeps a segment and all later ones, so the log grows; correct the producer, "+
			"and set retention.bytes or delete the records up to end_offset with kafka-delete-records",
			"blocks", f.blocked(), "timestamp", f.timestamp(), "base_offset", f.base, "end_offset", f.end)
	}
}

// findFutureSegment returns a segment that holds up retention or compaction because its timestamp
// lies in the future, or nil. It checks only two segments: the oldest local one, and the first one
// that cannot be compacted yet.
func (l *Log) findFutureSegment() *futureSegment {
	cfg := l.Config()
	if cfg.provisional || l.Err() != nil {
		return nil
	}
	if _, waits := l.waitMs(cfg, false); waits {
		if f := l.futureAt(l.LocalStartOffset(), false); f != nil {
			return f
		}
	}
	if _, waits := l.waitMs(cfg, true); waits {
		if dirt, err := l.dirtiness(cfg, l.now()); err == nil {
			return l.futureAt(dirt.To, true)
		}
	}
	return nil
}

// futureAt returns the segment that contains offset if its timestamp is far enough in the future to
// be reported, and otherwise nil.
func (l *Log) futureAt(offset int64, compaction bool) *futureSegment {
	l.mu.Lock()
	defer l.mu.Unlock()
	list := *l.segments.Load()
	i := max(floor(list, offset), 0)
	if l.usable() != nil || list[i].size.Load() == 0 {
		return nil
	}
	timestampMs, err := l.ageTimestamp(list[i])
	if err != nil {
		return nil // Retention and compaction report this error themselves.
	}
	f := &futureSegment{base: list[i].base, end: l.next, timestampMs: timestampMs, compaction: compaction}
	if i+1 < len(list) {
		f.end = list[i+1].base
	}
	if !f.stillBlocks(l, l.now()) {
		return nil
	}
	return f
}
