package log

import (
	"context"
	"errors"
)

// cleanFailure is why the last compaction of a log has failed.
type cleanFailure struct {
	err       error
	retryAtMs int64           // for a temporary error; otherwise 0
	under     cleanConditions // any other error would only recur while these are the same
}

// cleanConditions is what an operator or a repair changes to let a compaction succeed.
type cleanConditions struct {
	config      CleanerConfig
	start       int64 // offset
	firstBase   int64 // of the first segment, which may be deleted long after the start has moved
	truncations int
	repairs     int64
}

func (l *Log) cleanConditions(config CleanerConfig) cleanConditions {
	l.mu.Lock()
	defer l.mu.Unlock()
	return cleanConditions{
		config:      config,
		start:       l.StartOffset(),
		firstBase:   (*l.segments.Load())[0].base,
		truncations: l.truncations,
		repairs:     l.damage.repairs.Load(),
	}
}

// mayRetry reports whether another compaction is worth a try.
func (f *cleanFailure) mayRetry(now cleanConditions, nowMs int64) bool {
	if f.retryAtMs != 0 {
		return nowMs >= f.retryAtMs
	}
	return now != f.under
}

// compactionFailure returns why a log that should be compacted is not; nil if there is no such failure.
func (l *Log) compactionFailure() *cleanFailure {
	f := l.compaction.failure.Load()
	if f == nil || !l.Config().CleanupCompact || l.Segments() == 1 {
		return nil
	}
	return f
}

// failed notes why a log was not compacted. under are the conditions from before the attempt, so that no change is missed.
func (p *cleanerPool) failed(l *Log, under cleanConditions, err error) {
	if errors.Is(err, errCleanStopped) || errors.Is(err, context.Canceled) || errors.Is(err, ErrClosed) || errors.Is(err, ErrDirOffline) {
		return
	}
	p.stats.failures.Add(1)
	if retriable(err) != nil {
		p.d.slog.Warn("compaction failed; trying again", "topic", l.Topic(), "partition", l.Partition(), "error", err)
		l.compaction.failure.Store(&cleanFailure{err: err, retryAtMs: p.d.o.Clock().Add(under.config.Backoff).UnixMilli()})
		return
	}
	p.d.slog.Error("compaction failed; the log is not compacted until it is repaired or the settings of the cleaner change",
		"topic", l.Topic(), "partition", l.Partition(), "dir", l.Dir(), "error", err)
	l.compaction.failure.Store(&cleanFailure{err: err, under: under})
	if errors.Is(err, ErrCorrupt) && len(l.Damages()) == 0 {
		p.findDamage(l)
	}
}

// findDamage reads a log in which the cleaner has met a bad batch. Only a range that is known is repaired, and the scrub may not reach
// it for days.
func (p *cleanerPool) findDamage(l *Log) {
	b := &p.d.background
	b.run(func() {
		err := l.scrubSegments(*l.segments.Load(), func(n int) error { return p.throttle.Wait(b.ctx, n) })
		p.d.logScrubFailure(l, err)
	})
}
