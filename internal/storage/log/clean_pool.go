package log

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"gregor/internal/storage/log/cleaner"
)

// CleanerConfig is the configuration of a node's cleaner. A change takes effect with the next log.
type CleanerConfig struct {
	Disabled       bool          // log.cleaner.enable is false
	Threads        int           // log.cleaner.threads: logs that are compacted at the same time
	DedupeBytes    int64         // log.cleaner.dedupe.buffer.size: limit for the offset maps of all threads together
	LoadFactor     float64       // log.cleaner.io.buffer.load.factor
	IOBytes        int           // log.cleaner.io.buffer.size: write buffers of all threads together
	BytesPerSecond float64       // log.cleaner.io.max.bytes.per.second, read and written; 0: no limit
	Backoff        time.Duration // log.cleaner.backoff.ms: pause when no log needs cleaning
}

// DefaultCleanerConfig is Kafka's default.
func DefaultCleanerConfig() CleanerConfig {
	return CleanerConfig{Threads: 1, DedupeBytes: 128 << 20, LoadFactor: 0.9, IOBytes: 512 << 10, Backoff: 15 * time.Second}
}

// cleanerPool is the cleaner of a node. One goroutine chooses the dirtiest log, others clean.
type cleanerPool struct {
	d        *Dirs
	throttle *cleaner.Throttle
	stats    cleanerCounters
}

// cleanState is what the cleaner knows of a log.
type cleanState struct {
	upTo    atomic.Int64 // below this offset the log is compacted; -1 if it never was
	running atomic.Bool
	failure atomic.Pointer[cleanFailure] // nil unless the last attempt has failed
}

func (d *Dirs) cleanerConfig() CleanerConfig {
	if d.o.Cleaner == nil {
		return DefaultCleanerConfig()
	}
	return d.o.Cleaner()
}

func (p *cleanerPool) begin(d *Dirs) {
	p.d = d
	p.stats.noteSearch(d.o.Clock(), 0)
	p.throttle = cleaner.NewThrottle(func() float64 { return d.cleanerConfig().BytesPerSecond })
	b := &d.background
	if d.o.Stepped {
		p.throttle = nil
		backoff := d.cleanerConfig().Backoff
		b.every(nil, backoff, func() {
			for l, dirt := p.dirtiest(); l != nil; l, dirt = p.dirtiest() {
				p.clean(l, dirt, d.cleanerConfig())
			}
		})
		return
	}
	b.run(p.run)
}

// run cleans up to log.cleaner.threads logs at the same time.
func (p *cleanerPool) run() {
	b := &p.d.background
	running, done := 0, make(chan struct{})
	timer := time.NewTimer(p.d.cleanerConfig().Backoff)
	defer timer.Stop()
	for {
		select {
		case <-b.ctx.Done():
			for ; running > 0; running-- {
				<-done
			}
			return
		case <-done:
			running--
		case <-timer.C:
		}
		cfg := p.d.cleanerConfig()
		for running < cfg.Threads && b.ctx.Err() == nil {
			l, dirt := p.dirtiest()
			if l == nil {
				break
			}
			running++
			go func() {
				l.Watchdog().Await(func() { p.clean(l, dirt, cfg) }) // a hung disk keeps no thread
				done <- struct{}{}
			}()
		}
		timer.Reset(max(cfg.Backoff, time.Millisecond))
	}
}

// dirtiest returns the log with the largest dirty ratio among those that need cleaning, and marks it as running. The caller
// cleans it.
func (p *cleanerPool) dirtiest() (*Log, dirtiness) {
	d := p.d
	config := d.cleanerConfig()
	if config.Disabled {
		return nil, dirtiness{}
	}
	now := d.o.Clock()
	var best *Log
	var most dirtiness
	largestRatio := 0.0
	for _, placed := range d.current() {
		l := placed.l
		if !l.Config().CleanupCompact {
			l.compaction.failure.Store(nil)
			continue
		}
		var dirt dirtiness
		var due bool
		if !placed.dir.watchdog.Try(func() { dirt, due = p.measure(l, config, now) }) {
			continue
		}
		largestRatio = max(largestRatio, dirt.ratio())
		if due && (best == nil || dirt.ratio() > most.ratio()) {
			best, most = l, dirt
		}
	}
	p.stats.noteSearch(now, largestRatio)
	if best != nil {
		best.compaction.running.Store(true)
	}
	return best, most
}

// measure returns the dirty part of a log that may be cleaned now, and whether it should be.
func (p *cleanerPool) measure(l *Log, config CleanerConfig, now time.Time) (dirt dirtiness, due bool) {
	cfg, state := l.Config(), &l.compaction
	if cfg.provisional || l.Err() != nil || state.running.Load() {
		return dirtiness{}, false
	}
	if !cfg.CleanupCompact || l.Segments() == 1 {
		state.failure.Store(nil)
		return dirtiness{}, false
	}
	if l.HasRemotePart() { // it would remove the tombstones of remote records
		return dirtiness{}, false
	}
	// As in Kafka, compaction waits for a move to another directory. It could remove the tombstone of a value that is already copied.
	if f := p.d.Future(l.Topic(), l.Partition()); f != nil && f.Err() == nil {
		return dirtiness{}, false
	}
	conditions := l.cleanConditions(config)
	if f := state.failure.Load(); f != nil && !f.mayRetry(conditions, now.UnixMilli()) {
		return dirtiness{}, false
	}
	seen := l.revision()
	dirt, err := l.dirtiness(cfg, now)
	if err != nil {
		if !errors.Is(err, errGone) && !l.rewrittenSince(seen) {
			p.failed(l, conditions, err)
		}
		return dirtiness{}, false
	}
	if !dirt.due(cfg) {
		state.failure.Store(nil)
		return dirt, false
	}
	return dirt, true
}

// clean cleans one log and saves how far.
func (p *cleanerPool) clean(l *Log, dirt dirtiness, cfg CleanerConfig) {
	d := p.d
	defer l.compaction.running.Store(false)
	ctx := d.background.ctx
	if d.o.Stepped {
		ctx = context.Background()
	}
	began := time.Now()
	conditions := l.cleanConditions(cfg)
	threads := max(cfg.Threads, 1)
	done, err := l.clean(ctx, dirt, cleanOptions{mapBytes: cfg.DedupeBytes / int64(threads), loadFactor: cfg.LoadFactor, chunk: min(cfg.IOBytes/threads, 16<<20), throttle: p.throttle})
	if err != nil {
		p.failed(l, conditions, err)
		return
	}
	l.compaction.failure.Store(nil)
	p.stats.compacted(done, time.Since(began))
	d.slog.Info("log compacted", "topic", l.Topic(), "partition", l.Partition(), "from", done.from, "to", done.to,
		"bytes_before", done.bytesBefore, "bytes_after", done.bytesAfter, "records_read", done.ReadRecords, "records_kept", done.KeptRecords,
		"map_bytes", done.mapBytes, "ms", time.Since(began).Milliseconds())
	if done.InvalidRecords > 0 {
		d.slog.Warn("records without a key were removed from a compacted log", "topic", l.Topic(), "partition", l.Partition(), "records", done.InvalidRecords)
	}
	l.saveSuccessors()
	if dir := d.logDirOf(l); dir != nil {
		if err := d.checkpointCleaner(dir); err != nil {
			d.checkpointFailed(dir, err)
		}
	}
}

func (d *Dirs) logDirOf(l *Log) *logDir {
	d.mu.Lock()
	defer d.mu.Unlock()
	if p := d.logs[partitionKey{l.Topic(), l.Partition()}]; p.l == l {
		return p.dir
	}
	return nil
}

func (d *Dirs) checkpointCleaner(dir *logDir) error {
	return d.writeCheckpoint(dir, cleanerCheckpoint, func(l *Log) int64 { return l.compaction.upTo.Load() })
}

// checkpointLowered writes the lower offsets of a truncated log.
func (d *Dirs) checkpointLowered(dir *logDir) error {
	if err := d.checkpointRecovery(dir); err != nil {
		return err
	}
	return d.checkpointCleaner(dir)
}
