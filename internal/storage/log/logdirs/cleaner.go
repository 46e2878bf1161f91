package logdirs

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"gregor/internal/base/turn"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/cleaner"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// CleanerConfig configures the log cleaner of a node. A change applies from the next compaction on.
type CleanerConfig struct {
	Disabled    bool    // log.cleaner.enable is false
	Threads     int     // log.cleaner.threads: large logs that are compacted at the same time
	DedupeBytes int64   // log.cleaner.dedupe.buffer.size: limit for the offset maps of all threads together
	LoadFactor  float64 // log.cleaner.io.buffer.load.factor
	IOBytes     int     // log.cleaner.io.buffer.size: write buffers of all threads together
	// BytesPerSecond is log.cleaner.io.max.bytes.per.second. It limits reads and writes together.
	// Zero means no limit.
	BytesPerSecond float64
	Backoff        time.Duration // log.cleaner.backoff.ms: pause when no log needs cleaning
}

// DefaultCleanerConfig returns Apache Kafka's defaults.
func DefaultCleanerConfig() CleanerConfig {
	return CleanerConfig{Threads: 1, DedupeBytes: 128 << 20, LoadFactor: 0.9, IOBytes: 512 << 10, Backoff: 15 * time.Second}
}

// cleanerPool compacts the logs of a node. One goroutine picks the dirtiest logs, and starts a
// goroutine for each compaction.
//
// The compaction of a small log consists almost only of waiting for its syncs. So several small
// logs share one of log.cleaner.threads, and its memory. They take turns at reading, and sync side
// by side.
type cleanerPool struct {
	d        *Dirs
	throttle *cleaner.Throttle
	stats    cleanerCounters
	// threads has the log.CleanOptions.Threads of each disk. The disks do not share one, because a
	// compaction keeps its turn while its disk hangs. Only the goroutine of run uses the map.
	threads map[*logDir]turn.Limit
}

// compaction is a log that is due, with its dirty part.
type compaction struct {
	placed
	dirt    log.Dirtiness
	threads turn.Limit // threads is log.CleanOptions.Threads.
}

const (
	// sharesPerThread is the number of parts into which the resources of a cleaner thread are
	// divided.
	sharesPerThread = logio.SideBySide
	// bytesPerShare is the size of the segments that one such part may compact.
	bytesPerShare = 256 << 10
)

// shares returns how much of a thread the compaction needs, from 1 to sharesPerThread.
func (c compaction) shares(cfg CleanerConfig) int {
	bytes, keys := c.dirt.Size()
	mapBytesPerShare := max(cfg.DedupeBytes/int64(max(cfg.Threads, 1))/sharesPerThread, 1)
	mapBytes := cleaner.MapBytes(keys, cfg.DedupeBytes, cfg.LoadFactor)
	return int(min(1+max(bytes/bytesPerShare, mapBytes/mapBytesPerShare), sharesPerThread))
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
			for due := p.due(); len(due) > 0; due = p.due() {
				p.clean(due[0], d.cleanerConfig())
			}
		})
		return
	}
	b.run(p.run)
}

// run starts the compactions that are due, as far as log.cleaner.threads allows.
func (p *cleanerPool) run() {
	b := &p.d.background
	used, done := 0, make(chan int) // both in shares of a thread
	p.threads = map[*logDir]turn.Limit{}
	timer := time.NewTimer(p.d.cleanerConfig().Backoff)
	defer timer.Stop()
	for {
		select {
		case <-b.ctx.Done():
			for used > 0 {
				used -= <-done
			}
			return
		case shares := <-done:
			used -= shares + drain(done)
		case <-timer.C:
		}
		cfg := p.d.cleanerConfig()
		used += p.start(cfg, cfg.Threads*sharesPerThread-used, done)
		timer.Reset(max(cfg.Backoff, time.Millisecond))
	}
}

// start starts the dirtiest compactions that fit into the free shares, and returns the shares that
// they use. Each compaction sends its shares to done when it ends.
func (p *cleanerPool) start(cfg CleanerConfig, free int, done chan<- int) (used int) {
	if free <= 0 {
		return 0
	}
	// With few file descriptors, fewer compactions than sharesPerThread may share a thread.
	fewestShares := sharesPerThread / p.d.SideBySide()
	for _, c := range p.due() {
		// Do not skip to a smaller log, or small logs could keep a large one waiting forever.
		shares := max(c.shares(cfg), fewestShares)
		if used+shares > free || p.d.background.ctx.Err() != nil {
			break
		}
		if cap(p.threads[c.dir]) != cfg.Threads {
			p.threads[c.dir] = make(turn.Limit, cfg.Threads)
		}
		c.threads = p.threads[c.dir]
		c.compacting.Store(true)
		used += shares
		go func() {
			// If the disk hangs, Await returns without waiting for the compaction. The compaction
			// then no longer counts against log.cleaner.threads, so other disks are still cleaned.
			c.dir.watchdog.Await(func() { p.clean(c, cfg) })
			done <- shares
		}()
	}
	return used
}

// drain returns the sum of the values that can be received without waiting.
func drain(values <-chan int) (sum int) {
	for {
		select {
		case value := <-values:
			sum += value
		default:
			return sum
		}
	}
}

// due returns the logs that should be compacted now, the one with the largest dirty ratio first.
func (p *cleanerPool) due() (list []compaction) {
	d := p.d
	config := d.cleanerConfig()
	if config.Disabled {
		return nil
	}
	now := d.o.Clock()
	largestRatio := 0.0
	for _, target := range d.current() {
		if !target.l.Config().CleanupCompact {
			target.cleanFailure.Store(nil)
			continue
		}
		var dirt log.Dirtiness
		var due bool
		if !target.dir.watchdog.Try(func() { dirt, due = p.measure(target, config, now) }) {
			continue
		}
		largestRatio = max(largestRatio, dirt.Ratio())
		if due {
			list = append(list, compaction{placed: target, dirt: dirt})
		}
	}
	p.stats.noteSearch(now, largestRatio)
	slices.SortStableFunc(list, func(a, b compaction) int { return cmp.Compare(b.dirt.Ratio(), a.dirt.Ratio()) })
	return list
}

// measure returns the dirty part of a log, and whether the log should be compacted now.
func (p *cleanerPool) measure(target placed, config CleanerConfig, now time.Time) (dirt log.Dirtiness, due bool) {
	l, cfg := target.l, target.l.Config()
	if cfg.IsProvisional() || l.Err() != nil || target.compacting.Load() {
		return log.Dirtiness{}, false
	}
	if !cfg.CleanupCompact || l.Segments() == 1 {
		target.cleanFailure.Store(nil)
		return log.Dirtiness{}, false
	}
	// As in Kafka, a log is not compacted while it moves to another directory. Compaction could
	// remove a tombstone that is not copied yet, and the copy would keep the deleted value.
	if f := p.d.Future(l.Topic(), l.Partition()); f != nil && f.Err() == nil {
		return log.Dirtiness{}, false
	}
	dirt, err := l.Maintenance().Dirtiness(now, func(conditions log.CleanConditions) bool {
		f := target.cleanFailure.Load()
		return f != nil && !f.mayRetry(conditions, config, now.UnixMilli())
	})
	if err != nil {
		p.failed(target, dirt.Conditions, config, err)
		return log.Dirtiness{}, false
	}
	if !dirt.Due(cfg) {
		target.cleanFailure.Store(nil)
		return dirt, false
	}
	return dirt, true
}

// clean compacts one log, and writes its progress to the cleaner's checkpoint.
func (p *cleanerPool) clean(c compaction, cfg CleanerConfig) {
	target, dirt := c.placed, c.dirt
	d, l := p.d, target.l
	defer target.compacting.Store(false)
	ctx := d.background.ctx
	if d.o.Stepped {
		ctx = context.Background()
	}
	began := time.Now()
	threads := max(cfg.Threads, 1)
	done, err := l.Maintenance().Clean(ctx, dirt, log.CleanOptions{
		MapBytes:   cfg.DedupeBytes / int64(threads),
		LoadFactor: cfg.LoadFactor,
		Chunk:      min(cfg.IOBytes/threads, 16<<20),
		Throttle:   p.throttle,
		Threads:    c.threads,
	})
	if err != nil {
		p.failed(target, dirt.Conditions, cfg, err)
		return
	}
	target.cleanFailure.Store(nil)
	p.stats.compacted(done, time.Since(began))
	d.slog.Info("log compacted", "topic", l.Topic(), "partition", l.Partition(), "from", done.From, "to", done.To,
		"bytes_before", done.BytesBefore, "bytes_after", done.BytesAfter,
		"records_read", done.ReadRecords, "records_kept", done.KeptRecords,
		"map_bytes", done.MapBytes, "ms", time.Since(began).Milliseconds())
	if done.InvalidRecords > 0 {
		d.slog.Warn("records without a key were removed from a compacted log",
			"topic", l.Topic(), "partition", l.Partition(), "records", done.InvalidRecords)
	}
	if d.Get(l.Topic(), l.Partition()) == l {
		_ = target.dir.cleanerWrites.do(func() error {
			d.background.checkpoint(target.dir, logfile.CleanerCheckpoint) // It reports its errors.
			return nil
		})
	}
}

// cleanFailure records why the last compaction of a log failed.
type cleanFailure struct {
	err       error
	retryAtMs int64 // retryAtMs is the time of the next attempt, or 0 if err is not retriable.
	// These are the log's state and the cleaner's settings at the failed attempt. If err is not
	// retriable, the next attempt waits until one of them changes.
	under  log.CleanConditions
	config CleanerConfig
}

// mayRetry reports whether a failed compaction should be retried now.
func (f *cleanFailure) mayRetry(now log.CleanConditions, config CleanerConfig, nowMs int64) bool {
	if f.retryAtMs != 0 {
		return nowMs >= f.retryAtMs
	}
	return now != f.under || config != f.config
}

// compactionFailure returns the failure that keeps the log from being compacted, or nil.
func (p placed) compactionFailure() *cleanFailure {
	f := p.cleanFailure.Load()
	if f == nil || !p.l.Config().CleanupCompact || p.l.Segments() == 1 {
		return nil
	}
	return f
}

// failed records and logs a failed compaction. After a permanent error, the log is compacted again
// only if its CleanConditions or the cleaner's settings change. The caller must pass the conditions
// from before the attempt, so that a change during the attempt counts too.
func (p *cleanerPool) failed(target placed, under log.CleanConditions, config CleanerConfig, err error) {
	l := target.l
	if errors.Is(err, log.ErrCleanStopped) || errors.Is(err, context.Canceled) ||
		errors.Is(err, log.ErrClosed) || errors.Is(err, log.ErrDirOffline) {
		return
	}
	p.stats.failures.Add(1)
	if logio.Retriable(err) {
		p.d.slog.Warn("compaction failed; trying again", "topic", l.Topic(), "partition", l.Partition(), "error", err)
		target.cleanFailure.Store(&cleanFailure{err: err, retryAtMs: p.d.o.Clock().Add(config.Backoff).UnixMilli()})
		return
	}
	p.d.slog.Error("compaction failed; the log is not compacted until it is repaired or the settings of the cleaner change",
		"topic", l.Topic(), "partition", l.Partition(), "dir", l.Dir(), "error", err)
	target.cleanFailure.Store(&cleanFailure{err: err, under: under, config: config})
	if errors.Is(err, log.ErrCorrupt) && len(l.Damages()) == 0 {
		p.findDamage(l)
	}
}

// findDamage scans a whole log for corruption, after the cleaner has met an invalid batch in it.
// Damage can be repaired only once its exact range is known, and the periodic background scan may
// not reach this log for days.
func (p *cleanerPool) findDamage(l *log.Log) {
	b := &p.d.background
	b.run(func() {
		err := l.Maintenance().Scrub(0, func(_ int64, read func() error) error { return read() }, func(n int) error {
			return p.throttle.Wait(b.ctx, n)
		})
		p.d.logScrubFailure(l, err)
	})
}
