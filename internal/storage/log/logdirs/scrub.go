package logdirs

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/base/vfs"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/cleaner"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// The scrub periodically reads all records at a limited rate, to find damage while another replica
// is still intact. It holds no lock while it reads. A pass resumes after a restart; otherwise a
// broker that restarts often would never reach its last logs.

const (
	// scrubDelay is how long the scrub waits before it checks the logs for the first time. It
	// starts sooner if its configured interval is shorter, or if a check is overdue.
	scrubDelay        = time.Minute
	scrubPollInterval = time.Second // how often the configuration is checked
	scrubSave         = time.Minute // how often a pass stores its position

	// scrubGrace is the minimum uptime before the broker warns that the scrub is overdue. It is
	// also added to the scrub's deadline. Without it, a short scrub interval would cause a warning
	// after every restart.
	scrubGrace = 10 * time.Second
)

// errScrubOff ends a pass when the scrub is turned off.
var errScrubOff = errors.New("the scrub is off")

// scrubState is the state of a node's scrub.
type scrubState struct {
	position scrubPosition // position is used only by the scrub's goroutine.

	startedMs   atomic.Int64 // startedMs is when the scrub's goroutine started.
	finishedMs  atomic.Int64 // finishedMs is a copy of position.FinishedMs for other goroutines.
	bytes       atomic.Int64
	passes      atomic.Int64
	done, total atomic.Int64 // done and total are the progress in bytes; total is 0 between passes.
}

// ScrubStats holds the metrics of the scrub.
type ScrubStats struct {
	// Bytes and Passes count the bytes read and the complete passes since this process started.
	Bytes, Passes int64
	// Progress is the completed share of the running pass, from 0 to 1. It is 1 between passes.
	Progress float64
	// Age is the time since the last complete pass ended, or since the scrub was enabled if there
	// was none. It is 0 while the scrub is disabled.
	Age time.Duration
}

// ScrubStats returns the current metrics of the scrub.
func (d *Dirs) ScrubStats() ScrubStats {
	s := &d.scrubbing
	stats := ScrubStats{Bytes: s.bytes.Load(), Passes: s.passes.Load(), Progress: 1}
	if total := s.total.Load(); total > 0 {
		stats.Progress = min(float64(s.done.Load())/float64(total), 1)
	}
	if finished := s.finishedMs.Load(); finished > 0 {
		stats.Age = max(d.o.Clock().Sub(time.UnixMilli(finished)), 0)
	}
	return stats
}

// reportScrub reports a problem if the scrub has not completed a pass for two intervals.
func (d *Dirs) reportScrub(report health.Report) {
	stats := d.ScrubStats()
	if stats.Age == 0 || d.o.Clock().UnixMilli()-d.scrubbing.startedMs.Load() < scrubGrace.Milliseconds() {
		return
	}
	rate, interval := d.o.Scrub()
	if rate <= 0 || (stats.Age-scrubGrace)/2 <= interval {
		return
	}
	detail := fmt.Sprintf("no whole pass for %v, and log.scrub.interval.ms asks for one in %v", stats.Age.Round(time.Second), interval)
	if total := d.scrubbing.total.Load(); total > 0 {
		detail += fmt.Sprintf("; this one has read %.0f %% of %d bytes, at most %d a second", 100*stats.Progress, total, rate)
	}
	report(health.Problem{Kind: health.ScrubOverdue, Detail: detail})
}

func (b *background) scrubber() {
	d, s := b.d, &b.d.scrubbing
	s.startedMs.Store(d.o.Clock().UnixMilli())
	s.position = d.readScrubPosition()
	s.position.FinishedMs = min(s.position.FinishedMs, s.startedMs.Load())
	s.finishedMs.Store(s.position.FinishedMs)

	throttle := b.scrubThrottle()
	began := time.Now()
	// The first pass after a start, or after the scrub is enabled, does not wait for a whole
	// interval. Resuming an interrupted pass does not count as the first.
	first := true
	tick := time.NewTicker(scrubPollInterval)
	defer tick.Stop()
	for {
		select {
		case <-b.ctx.Done():
			return
		case <-tick.C:
		}
		rate, interval := d.o.Scrub()
		d.noteScrubEnabled(rate > 0)
		switch {
		// The last complete check of the logs is more than two intervals old, as after a long
		// downtime. Start the next one at once, so that it may finish before the scrub is reported
		// as overdue.
		case first && d.ScrubStats().Age/2 > interval:
			interval = 0
		case first:
			interval = min(interval, scrubDelay)
		}
		if rate <= 0 {
			first = true
			continue
		}
		if time.Since(began) < interval {
			continue
		}
		if s.position.Log == "" {
			began = time.Now()
			first = false
		}
		d.scrub(b.ctx, throttle)
	}
}

// scrubThrottle returns a function that waits until n more bytes are within the rate.
func (b *background) scrubThrottle() func(n int) error {
	rate := func() float64 {
		bytesPerSecond, _ := b.d.o.Scrub()
		return float64(bytesPerSecond)
	}
	throttle := cleaner.NewThrottle(rate)
	return func(n int) error {
		// A rate of 0 disables the scrub, but the throttle would treat it as unlimited.
		if rate() <= 0 {
			return errScrubOff
		}
		return throttle.Wait(b.ctx, n)
	}
}

// noteScrubEnabled handles the scrub being turned on or off. When it is turned on, the current time
// counts as the end of the last pass, so the scrub is not overdue yet. When it is turned off, its
// saved progress is deleted.
func (d *Dirs) noteScrubEnabled(enabled bool) {
	s := &d.scrubbing
	switch known := s.position.FinishedMs > 0; {
	case enabled && !known:
		s.position.FinishedMs = d.o.Clock().UnixMilli()
		d.saveScrub()
	case !enabled && known:
		s.position = scrubPosition{}
		s.finishedMs.Store(0)
		d.removeScrubPosition()
	}
}

func (d *Dirs) saveScrub() {
	s := &d.scrubbing
	s.position.SavedMs = d.o.Clock().UnixMilli()
	s.finishedMs.Store(s.position.FinishedMs)
	d.writeScrubPosition(s.position)
}

// scrub runs one pass over all logs, or resumes an interrupted pass. The pass does not count as
// complete if a log could not be read.
func (d *Dirs) scrub(ctx context.Context, throttle func(int) error) {
	s := &d.scrubbing
	begun := time.Now()
	bytesBefore := s.bytes.Load()
	logs := d.logsToScrub()
	defer s.total.Store(0)
	defer d.saveScrub()
	whole := true
	found := 0
	for _, l := range logs {
		err := d.scrubLog(l, throttle)
		if ctx.Err() != nil || errors.Is(err, errScrubOff) {
			return
		}
		if d.logScrubFailure(l, err) {
			whole = false
		}
		found += len(l.Damages())
	}
	s.position.Log = ""
	s.position.Segment = 0
	if whole {
		s.position.FinishedMs = d.o.Clock().UnixMilli()
		s.passes.Add(1)
	}
	d.slog.Info("scrub finished", "bytes", s.bytes.Load()-bytesBefore, "damaged", found, "ms", time.Since(begun).Milliseconds())
}

// logsToScrub returns the logs that remain to be verified in the current pass. It also initializes
// the progress counters.
func (d *Dirs) logsToScrub() (logs []*log.Log) {
	all := d.list(nil)
	sortPlaced(all)
	var done, total int64
	for _, p := range all {
		size := p.l.Size()
		total += size
		if p.l.Dir() < d.scrubbing.position.Log {
			done += size
		} else {
			logs = append(logs, p.l)
		}
	}
	d.scrubbing.done.Store(done)
	d.scrubbing.total.Store(total)
	return logs
}

// scrubLog verifies the segments of a log, starting at the saved position, and advances that
// position.
func (d *Dirs) scrubLog(l *log.Log, throttle func(int) error) error {
	s := &d.scrubbing
	count := func(n int) error {
		s.bytes.Add(int64(n))
		s.done.Add(int64(n))
		return throttle(n)
	}
	l.VerifyDamage()
	var from int64
	if l.Dir() == s.position.Log {
		from = s.position.Segment
		unread, _, _ := l.SizeFrom(from)
		s.done.Add(l.Size() - unread)
	}
	return l.Maintenance().Scrub(from, func(base int64, read func() error) error {
		s.position.Log, s.position.Segment = l.Dir(), base
		if d.o.Clock().UnixMilli()-s.position.SavedMs >= scrubSave.Milliseconds() {
			d.saveScrub()
		}
		var err error
		if !l.Watchdog().Try(func() { err = read() }) {
			return log.ErrDirOffline // The hung disk is reported separately; continue with the other disks.
		}
		return err
	}, count)
}

// logScrubFailure warns that the periodic check for damage has failed for l, and reports whether it
// warned. It does not warn if the check was cancelled, or if l is closed or offline.
func (d *Dirs) logScrubFailure(l *log.Log, err error) bool {
	if err == nil || errors.Is(err, context.Canceled) || errors.Is(err, log.ErrClosed) || errors.Is(err, log.ErrDirOffline) {
		return false
	}
	d.slog.Warn("scrub of a log failed", "dir", l.Dir(), "error", err)
	return true
}

// recheckDamage verifies the segments that were found damaged before the restart. It runs in the
// background, without a rate limit. If the check cannot be completed, the segments stay suspect
// until the periodic scrub reads them.
func (d *Dirs) recheckDamage(logs ...*log.Log) {
	logs = slices.DeleteFunc(logs, func(l *log.Log) bool { return l == nil || !l.Maintenance().Status().HasSuspects })
	if len(logs) == 0 {
		return
	}
	d.background.run(func() {
		for _, l := range logs {
			d.logScrubFailure(l, l.Maintenance().RecheckSuspects(d.background.ctx))
		}
	})
}

// scrubPosition is the saved progress of the scrub. Each log directory stores a copy, so that the
// position survives the loss of a disk. The file is never synced and errors are ignored, because
// without it the scrub merely starts over.
type scrubPosition struct {
	SavedMs int64 `json:"saved_ms"`
	// FinishedMs is when the scrub last finished checking all logs. Until it first finishes, this
	// is the time at which it was enabled. It is 0 while the scrub is disabled.
	FinishedMs int64 `json:"finished_ms"`

	// Log is the path of the log that is being read, or empty between passes. A pass reads the logs
	// in the order of their paths.
	Log     string `json:"log,omitempty"`
	Segment int64  `json:"segment,omitempty"` // Segment is the base offset of the next segment to read.
}

// readScrubPosition returns the newest position saved in any directory, or the zero value.
func (d *Dirs) readScrubPosition() (newest scrubPosition) {
	for _, dir := range d.dirs {
		var b []byte
		var p scrubPosition
		ended := dir.withScrubFile(func(path string) { b, _ = logio.ReadFile(d.fs, path) })
		if ended && json.Unmarshal(b, &p) == nil && p.SavedMs > newest.SavedMs {
			newest = p
		}
	}
	return newest
}

func (d *Dirs) writeScrubPosition(p scrubPosition) {
	b, _ := json.Marshal(p) // Marshalling numbers and a string cannot fail.
	for _, dir := range d.dirs {
		dir.withScrubFile(func(path string) { _ = vfs.ReplaceFile(d.fs, path, b, vfs.Unsynced) })
	}
}

func (d *Dirs) removeScrubPosition() {
	for _, dir := range d.dirs {
		dir.withScrubFile(func(path string) { _ = logio.RemoveFile(d.fs, path) })
	}
}

// withScrubFile calls do with the path of the directory's scrub file. It returns false if the
// directory is offline or its disk hangs.
func (d *logDir) withScrubFile(do func(path string)) (ended bool) {
	return d.offline() == nil && d.watchdog.Try(func() { do(filepath.Join(d.path, logfile.ScrubFile)) })
}
