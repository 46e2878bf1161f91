package log

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// background runs the periodic work: flushes, retention, checkpoints, removal of deleted files and of idle producers.
type background struct {
	d      *Dirs
	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup
	begun  chan struct{} // closed when OpenDirs has succeeded
	turn   chan struct{} // full while work of inTurn runs

	mu           sync.Mutex
	stopped      bool
	removes      []removal // not sorted
	flushes      map[*logDir]*flushQueue
	wake         chan struct{} // for the remover
	tooManyFiles chan struct{} // for the sweeper

	flushMs atomic.Bool // a log has or had a flush.ms; until then flushDue need not visit the logs

	periodic []*periodic // when stepped

	provisional int // logs without their topics' settings at the last retention check; only that check uses it
}

// periodic is a task that [Dirs.Step] repeats.
type periodic struct {
	interval time.Duration
	due      time.Time
	do       func()
}

// flushQueue holds the logs of one directory that should be flushed soon, and up to which offset.
type flushQueue struct {
	logs map[*Log]int64
	wake chan struct{}
}

type removal struct {
	due time.Time
	do  func()
}

func (b *background) start(d *Dirs) {
	b.d = d
	b.ctx, b.cancel = context.WithCancel(context.Background())
	b.begun = make(chan struct{})
	b.turn = make(chan struct{}, 1)
	b.wake = make(chan struct{}, 1)
	b.tooManyFiles = make(chan struct{}, 1)
	b.d.files.onOverLimit = func() { wakeUp(b.tooManyFiles) }
	b.flushes = map[*logDir]*flushQueue{}
	for _, dir := range d.dirs {
		b.flushes[dir] = &flushQueue{logs: map[*Log]int64{}, wake: make(chan struct{}, 1)}
	}
}

// begin starts the periodic work after the logs are loaded.
func (b *background) begin() {
	close(b.begun)
	o := &b.d.o
	if !o.Stepped {
		b.run(b.remove)
	}
	for _, dir := range b.d.dirs {
		b.every(o.FlushCheckInterval, func() { b.flushDue(dir) })
		b.every(o.RetentionCheckInterval, func() { b.d.reviewSoon(dir) })
		if !o.Stepped {
			b.run(func() { b.flusher(dir) })
		}
	}
	if !o.Stepped {
		b.run(b.sweeper)
	}
	b.every(o.HighWatermarkInterval, func() {
		b.d.probe()
		b.checkpoint(b.d.checkpointHighWatermarks)
	})
	watch := func() {
		for _, dir := range b.d.dirs {
			dir.spaceMu.Lock()
			b.d.watchSpace(dir)
			dir.spaceMu.Unlock()
		}
	}
	b.run(watch)
	b.every(spaceInterval, watch)
	b.every(o.CheckpointInterval, func() {
		for _, p := range b.d.list(nil) {
			l := p.l
			if b.ctx.Err() != nil {
				return
			}
			if err := l.SaveIndexes(); err != nil && !errors.Is(err, ErrDirOffline) {
				b.d.slog.Warn("cannot write indexes", "dir", l.Dir(), "error", err)
				b.d.noteFailure(p.dir.path, err)
			}
		}
		b.checkpoint(b.d.checkpointRecovery)
	})
	b.every(o.StartCheckpointInterval, func() {
		b.saveFollowedStarts()
		b.checkpoint(b.d.checkpointStarts)
	})
	b.every(o.RetentionCheckInterval, b.retention)
	if o.RetentionCheckInterval > firstFutureReview && !o.Stepped {
		b.run(b.reviewTimestampsEarly)
	}
	b.every(max(o.RetentionCheckInterval, minIdle), b.releaseIdle)
	b.d.cleaner.begin(b.d)
	if o.Scrub != nil && !o.Stepped {
		b.run(b.scrubber)
	}
	b.every(o.ProducerCheckInterval, func() {
		for _, p := range b.d.list(nil) {
			l := p.l
			l.ExpireProducers()
		}
	})
}

// awaitBegin waits until OpenDirs has succeeded, and returns false if it has failed. A stepped task runs on its caller's
// goroutine, so it does not wait.
func (b *background) awaitBegin() bool {
	if b.d.o.Stepped {
		return true
	}
	select {
	case <-b.begun:
	case <-b.ctx.Done():
	}
	select {
	case <-b.begun:
		return true
	default:
		return false
	}
}

// run starts a goroutine that stop waits for. After stop it does nothing.
func (b *background) run(do func()) {
	if b.d.o.Stepped {
		do()
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.stopped {
		b.wg.Go(do)
	}
}

// inTurn is run for work that reads much: only one runs at a time. The work must end when its context does.
func (b *background) inTurn(work func(context.Context)) {
	b.run(func() {
		select {
		case b.turn <- struct{}{}:
			work(b.ctx)
			<-b.turn
		case <-b.ctx.Done():
		}
	})
}

func (b *background) stop() {
	b.mu.Lock()
	b.stopped = true
	b.mu.Unlock()
	b.cancel()
	b.wg.Wait()
}

func (b *background) every(interval time.Duration, do func()) {
	if b.d.o.Stepped {
		b.periodic = append(b.periodic, &periodic{interval, b.d.o.Clock().Add(interval), do})
		return
	}
	b.run(func() {
		tick := time.NewTicker(interval)
		defer tick.Stop()
		for {
			select {
			case <-b.ctx.Done():
				return
			case <-tick.C:
				do()
			}
		}
	})
}

func (b *background) checkpoint(write func(*logDir) error) {
	for _, dir := range b.d.dirs {
		if dir.offline() != nil {
			continue
		}
		if err := write(dir); err != nil && !errors.Is(err, ErrDirOffline) {
			b.d.slog.Warn("cannot write a checkpoint", "dir", dir.path, "error", err)
			b.d.noteFailure(dir.path, err)
		}
	}
}

// saveFollowedStarts prepares the checkpoint of the log starts, which counts only as far as the leader epochs confirm it.
func (b *background) saveFollowedStarts() {
	for _, p := range b.d.list(nil) {
		if b.ctx.Err() != nil {
			return
		}
		b.flushed(p.l, p.l.saveFollowedStart())
	}
}

func (b *background) retention() {
	provisional := 0
	for _, p := range b.d.list(nil) {
		l := p.l
		if b.ctx.Err() != nil {
			return
		}
		if l.Config().provisional {
			provisional++
		}
		b.deleteOldSegments(l)
		if !strings.HasSuffix(l.Dir(), futureDirSuffix) {
			l.reviewTimestamps()
		}
	}
	if provisional > 0 && provisional != b.provisional {
		b.d.slog.Info("retention and compaction wait for the settings of topics", "logs", provisional)
	}
	b.provisional = provisional
}

func (b *background) deleteOldSegments(l *Log) {
	_, err := l.DeleteOldSegments()
	if err == nil || errors.Is(err, ErrDirOffline) || errors.Is(err, ErrClosed) {
		l.retention.failure.Store(nil)
		return
	}
	b.d.slog.Warn("retention failed", "dir", l.Dir(), "error", err)
	l.retention.failure.Store(new(err))
}

// minIdle is the shortest time after which a segment counts as idle. An idle one is synced and closed, and its next reader verifies it
// again, so a short log.retention.check.interval.ms must not decide that.
const minIdle = 10 * time.Second

// releaseIdle releases the segments that were not used since its last call.
func (b *background) releaseIdle() {
	for _, p := range b.d.list(nil) {
		if b.ctx.Err() != nil {
			return
		}
		b.flushed(p.l, p.l.Sweep())
	}
}

// sweeper closes idle files when too many are open: first those that were not used since the last sweep, then those that are
// not used right now.
func (b *background) sweeper() {
	for {
		select {
		case <-b.ctx.Done():
			return
		case <-b.tooManyFiles:
		}
		files := &b.d.files
		for round := 0; round < 2 && files.n.Load() > files.limit*3/4; round++ {
			for _, dir := range b.d.dirs {
				b.sweep(dir)
			}
		}
		files.swept()
	}
}

// sweep closes the idle files of a directory. It syncs them first, with one sync of the whole disk if possible.
func (b *background) sweep(dir *logDir) {
	var idle []idleFile
	for _, p := range b.d.list(dir) {
		if b.ctx.Err() != nil {
			return
		}
		if f, is := p.l.sweepSealed(); is {
			idle = append(idle, f)
		}
	}
	synced := len(idle) > 1 && dir.late != nil && dir.late.disk.Reliable() && dir.late.syncDisk() == nil
	for _, f := range idle {
		if b.ctx.Err() != nil {
			return
		}
		if !synced {
			b.flushed(f.l, f.l.Flush(f.l.EndOffset()))
		}
		f.close(synced)
	}
}

// removeAfter runs a removal after a delay. When the directories are closed before that, the next start removes the files, which it
// recognizes by their names.
func (b *background) removeAfter(delay time.Duration, do func()) {
	b.mu.Lock()
	b.removes = append(b.removes, removal{b.d.o.Clock().Add(delay), do})
	b.mu.Unlock()
	wakeUp(b.wake)
}

// wakeUp signals a goroutine that waits on c, which has room for one signal. It does not wait.
func wakeUp(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

func (b *background) remove() {
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	for {
		timer.Reset(b.removeDue())
		select {
		case <-b.ctx.Done():
			return
		case <-b.wake:
		case <-timer.C:
		}
	}
}

// removeDue runs the removals that are due, and returns how long to wait for the next one.
func (b *background) removeDue() time.Duration {
	now := b.d.o.Clock()
	next := now.Add(time.Hour)
	var due []func()
	b.mu.Lock()
	b.removes = slices.DeleteFunc(b.removes, func(r removal) bool {
		if !r.due.After(now) {
			due = append(due, r.do)
			return true
		}
		if r.due.Before(next) {
			next = r.due
		}
		return false
	})
	b.mu.Unlock()
	for _, do := range due {
		if b.ctx.Err() != nil {
			break // the next start finds them: see removeAfter
		}
		do()
	}
	return next.Sub(b.d.o.Clock())
}

// flushSoon schedules a flush of a log up to an offset, because segments below it were rolled.
func (b *background) flushSoon(dir *logDir, l *Log, offset int64) {
	q := b.flushes[dir]
	b.mu.Lock()
	q.logs[l] = max(q.logs[l], offset)
	b.mu.Unlock()
	wakeUp(q.wake)
}

// flusher flushes the rolled segments of one directory, so that a slow disk holds up no other.
func (b *background) flusher(dir *logDir) {
	q := b.flushes[dir]
	for {
		select {
		case <-b.ctx.Done():
			return
		case <-q.wake:
			b.mu.Lock()
			logs := q.logs
			q.logs = map[*Log]int64{}
			b.mu.Unlock()
			for l, offset := range logs {
				if b.ctx.Err() != nil {
					return
				}
				b.flushQueued(l, offset)
			}
		}
	}
}

// flushQueued does the work of flushSoon.
func (b *background) flushQueued(l *Log, offset int64) {
	if offset == onlyNames {
		b.flushed(l, l.syncFirstNameEarly())
		return
	}
	err := l.syncInPieces(b.ctx, offset)
	if err == nil {
		err = l.Flush(offset)
	}
	b.flushed(l, err)
}

// flushDue flushes the logs with flush.ms.
func (b *background) flushDue(dir *logDir) {
	if !b.flushMs.Load() {
		return
	}
	now := b.d.o.Clock()
	for _, p := range b.d.list(dir) {
		if b.ctx.Err() != nil {
			return
		}
		b.flushed(p.l, p.l.FlushIfDue(now))
	}
}

// flushed logs why a flush failed. The flush is repeated: for a rolled segment with the next one, otherwise in the next
// interval.
func (b *background) flushed(l *Log, err error) {
	if err != nil && !errors.Is(err, ErrClosed) && !errors.Is(err, ErrDirOffline) {
		b.d.slog.Warn("flush failed", "dir", l.Dir(), "error", err)
		b.d.noteFailure(filepath.Dir(l.Dir()), err)
	}
}
