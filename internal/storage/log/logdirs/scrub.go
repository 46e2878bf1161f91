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

// The scrub reads all records again and again, slowly, to find damage while another replica is intact. It holds no lock while
// it reads. A rate limits its disk reads. A pass goes on after a restart: otherwise a broker that restarts more often than a pass
// takes would never read its last logs.

const (
	scrubDelay        = time.Minute // before the first pass, unless the interval is shorter or the pass is overdue
	scrubPollInterval = time.Second // how often the configuration is checked
	scrubSave         = time.Minute // how often a pass stores its position

	// scrubGrace is added to the time that a pass may take, and must have passed since the start. So a short interval does not
	// make each restart overdue.
	scrubGrace = 10 * time.Second
)

// errScrubOff ends a pass when the scrub is turned off.
var errScrubOff = errors.New("the scrub is off")

// scrubState is the state of a node's scrub.
type scrubState struct {
	position scrubPosition // only for the scrub's goroutine

	startedMs   atomic.Int64 // when that goroutine has started
	finishedMs  atomic.Int64 // of position
	bytes       atomic.Int64
	passes      atomic.Int64
	done, total atomic.Int64 // bytes of the pass that runs; total is 0 between two passes
}

// ScrubStats are the figures of the scrub.
type ScrubStats struct {
	Bytes, Passes int64         // of this process
	Progress      float64       // of the pass that runs, from 0 to 1; 1 between two passes
	Age           time.Duration // since the last whole pass has ended, or else since the scrub was turned on; 0 while it is off
}

// ScrubStats returns the figures of the scrub.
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

// reportScrub reports a scrub that is overdue. One that keeps up ends a pass in each interval.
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
	first := true // no pass of this process has begun at the first log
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
		case first && d.ScrubStats().Age/2 > interval: // the node was down for long, and a short pass ends within scrubGrace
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
		if rate() <= 0 { // the throttle takes that for no limit
			return errScrubOff
		}
		return throttle.Wait(b.ctx, n)
	}
}

// noteScrubEnabled starts the time for the first pass when the scrub is turned on, and forgets it when it is turned off.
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

// scrub makes one pass over all logs, or the rest of one that was interrupted. A pass in which a log could not be read is not whole.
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

// logsToScrub returns the logs from the position on, and sets the progress.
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

// scrubLog reads the segments of a log from the position on, and moves the position.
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

// logScrubFailure logs why a log was not read, and reports whether that is a failure. It is not a failure if the log is no longer in use.
func (d *Dirs) logScrubFailure(l *log.Log, err error) bool {
	if err == nil || errors.Is(err, context.Canceled) || errors.Is(err, log.ErrClosed) || errors.Is(err, log.ErrDirOffline) {
		return false
	}
	d.slog.Warn("scrub of a log failed", "dir", l.Dir(), "error", err)
	return true
}

// recheckDamage reads the suspect segments of logs that have just been opened, in the background and at full speed. After an error
// they stay suspect until the scrub has read them.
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

// scrubPosition is how far the scrub of a node has come. Each log directory has a copy, so that it outlasts the loss of one. It is
// never synced, and errors are ignored: without it the scrub only begins again.
type scrubPosition struct {
	SavedMs    int64 `json:"saved_ms"`
	FinishedMs int64 `json:"finished_ms"` // the end of the last whole pass, or else when the scrub was turned on; 0: it is off

	// A pass reads the logs in the order of their directories. Log is empty between two passes.
	Log     string `json:"log,omitempty"`
	Segment int64  `json:"segment,omitempty"` // the base offset of the first one that is not read yet
}

// readScrubPosition returns the newest copy, or the zero value.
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
	b, _ := json.Marshal(p) // numbers and a text
	for _, dir := range d.dirs {
		dir.withScrubFile(func(path string) { _ = vfs.ReplaceFile(d.fs, path, b, vfs.Unsynced) })
	}
}

func (d *Dirs) removeScrubPosition() {
	for _, dir := range d.dirs {
		dir.withScrubFile(func(path string) { _ = logio.RemoveFile(d.fs, path) })
	}
}

// withScrubFile does something with the directory's copy, unless the disk has failed or hangs.
func (d *logDir) withScrubFile(do func(path string)) (ended bool) {
	return d.offline() == nil && d.watchdog.Try(func() { do(filepath.Join(d.path, logfile.ScrubFile)) })
}
