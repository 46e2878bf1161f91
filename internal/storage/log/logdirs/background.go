package logdirs

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/turn"
	"gregor/internal/base/wake"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// background runs the periodic work: flushes, retention, checkpoints, the removal of deleted files,
// and the expiry of idle producers. Each log directory has its own goroutines, so that a slow or
// hung disk does not delay the other disks.
type background struct {
	d      *Dirs
	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup
	begun  chan struct{} // closed when Open has succeeded

	mu      sync.Mutex
	stopped bool

	// flushMs is set once any log has had the setting flush.ms. Until then, flushDue does nothing.
	flushMs  atomic.Bool
	sweeping atomic.Int32 // sweeping counts the directories that are closing idle files right now.

	// periodic holds the tasks that a simulation runs through Dirs.Step. It is used only with
	// Options.Stepped.
	periodic []*periodic
}

// dirWork is the background work of one directory.
type dirWork struct {
	wg   sync.WaitGroup
	turn turn.Limit // turn lets only one read-heavy task run at a time; see inTurn.

	recoveryThreads turn.Limit // recoveryThreads is log.Options.RecoveryThreads.
	flushThreads    turn.Limit // flushThreads is log.Options.FlushThreads.
	syncing         turn.Limit // syncing limits the tasks of background.soon.

	removes []removal          // removes holds the scheduled removals, unsorted. background.mu guards it.
	flushes map[*log.Log]int64 // the logs to flush soon, and up to which offset; guarded by background.mu

	slowRollMs int64 // the newest timestamp for which rolls are to be prepared; guarded by background.mu

	wakeRemover, wakeFlusher, wakePreparer, wakeSweeper chan struct{}

	// provisional counts the logs that the last retention check skipped, because their topics'
	// settings were not known yet. It keeps the same count from being logged again.
	provisional int
}

// periodic is a task that [Dirs.Step] repeats.
type periodic struct {
	due time.Time
	do  func() (next time.Duration)
}

type removal struct {
	due time.Time
	do  func()
}

func (b *background) start(d *Dirs) {
	b.d = d
	b.ctx, b.cancel = context.WithCancel(context.Background())
	b.begun = make(chan struct{})
	for _, dir := range d.dirs {
		dir.watchdog = d.newWatchdog(dir)
		dir.work.turn = make(turn.Limit, 1)
		dir.work.syncing = make(turn.Limit, d.SideBySide())
		dir.work.recoveryThreads = make(turn.Limit, d.o.RecoveryThreads)
		dir.work.flushThreads = make(turn.Limit, maxFlushThreads)
		dir.work.flushes = map[*log.Log]int64{}
		dir.work.wakeRemover = make(chan struct{}, 1)
		dir.work.wakeFlusher = make(chan struct{}, 1)
		dir.work.wakePreparer = make(chan struct{}, 1)
		dir.work.wakeSweeper = make(chan struct{}, 1)
	}
	d.files.OnOverLimit = func() {
		for _, dir := range d.dirs {
			wake.Up(dir.work.wakeSweeper)
		}
	}
}

// begin starts the periodic work after the logs are loaded.
func (b *background) begin() {
	close(b.begun)
	for _, dir := range b.d.dirs {
		b.beginIn(dir)
	}
	b.d.cleaner.begin(b.d)
	if b.d.o.Scrub != nil && !b.d.o.Stepped {
		b.run(b.scrubber)
	}
}

func (b *background) beginIn(dir *logDir) {
	d, o := b.d, &b.d.o
	if !o.Stepped {
		b.runIn(dir, func() { b.remover(dir) })
		b.runIn(dir, func() { b.flusher(dir) })
		b.runIn(dir, func() { b.preparer(dir) })
		b.runIn(dir, func() { b.sweeper(dir) })
	}
	b.every(dir, o.FlushCheckInterval, func() { b.flushDue(dir) })
	b.every(dir, o.HighWatermarkInterval, func() {
		d.probe(dir)
		b.checkpoint(dir, logfile.HighWatermarkCheckpoint)
	})
	watch := func() {
		dir.spaceMu.Lock()
		defer dir.spaceMu.Unlock()
		d.watchSpace(dir)
	}
	b.runIn(dir, watch)
	b.every(dir, spaceInterval, watch)
	b.every(dir, o.CheckpointInterval, func() {
		b.saveIndexes(dir)
		b.checkpoint(dir, logfile.RecoveryPointCheckpoint)
		d.pruneNewIDs(dir)
	})
	b.every(dir, o.StartCheckpointInterval, func() {
		b.saveStarts(dir)
		b.checkpoint(dir, logfile.LogStartCheckpoint)
	})
	b.repeat(dir, min(o.InitialTaskDelay, o.RetentionCheckInterval), func() time.Duration { return b.retention(dir) })
	b.every(dir, fullRetentionInterval, func() { b.retentionIfFull(dir) })
	b.every(dir, max(o.RetentionCheckInterval, minIdle), func() { b.releaseIdle(dir) })
	b.every(dir, o.ProducerCheckInterval, func() { b.eachLog(dir, func(l *log.Log) { l.Maintenance().ExpireProducers() }) })
}

// awaitBegin waits until Open has finished, and reports whether it succeeded. In a simulation
// (Options.Stepped), background tasks run inside Open, so it returns true without waiting.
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

// run starts a background goroutine, which b.stop waits for. It does nothing once b is stopped.
func (b *background) run(do func()) { b.runAmong(&b.wg, do) }

func (b *background) runAmong(wg *sync.WaitGroup, do func()) {
	if b.d.o.Stepped {
		do()
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.stopped {
		wg.Go(do)
	}
}

// runIn starts a goroutine for work on one log directory. Close waits for each directory's
// goroutines separately.
func (b *background) runIn(dir *logDir, do func()) { b.runAmong(&dir.work.wg, do) }

// inTurn runs a read-heavy task in the background. Each log directory runs only one such task at a
// time. The task must return when its context ends.
func (b *background) inTurn(dir *logDir, work func(context.Context)) {
	b.runWithin(dir, dir.work.turn, func() { work(b.ctx) })
}

// runWithin is like runIn, but the work waits for the limit. If the directory closes first, the
// work is dropped.
func (b *background) runWithin(dir *logDir, limit turn.Limit, work func()) {
	b.runIn(dir, func() {
		_ = limit.Do(b.ctx, func() error {
			work()
			return nil
		})
	})
}

// interrupt tells all work to end, and does not wait.
func (b *background) interrupt() {
	b.mu.Lock()
	b.stopped = true
	b.mu.Unlock()
	b.cancel()
}

func (b *background) stop() {
	b.interrupt()
	b.wg.Wait()
	for _, dir := range b.d.dirs {
		dir.work.wg.Wait()
	}
}

// every runs a task once per interval. dir must not be nil, unless Options.Stepped is set.
func (b *background) every(dir *logDir, interval time.Duration, do func()) {
	b.repeat(dir, interval, func() time.Duration {
		do()
		return interval
	})
}

// repeat runs a task periodically, after an initial delay. The task returns the interval until its
// next run, measured from the start of this run.
func (b *background) repeat(dir *logDir, first time.Duration, do func() time.Duration) {
	if b.d.o.Stepped {
		b.periodic = append(b.periodic, &periodic{b.d.o.Clock().Add(first), do})
		return
	}
	b.runIn(dir, func() {
		timer := time.NewTimer(first)
		defer timer.Stop()
		for {
			select {
			case <-b.ctx.Done():
				return
			case <-timer.C:
				began := time.Now()
				next := do()
				timer.Reset(next - time.Since(began))
			}
		}
	})
}

// eachLog visits the logs of a directory until the work is interrupted. It is for work without a
// sync.
func (b *background) eachLog(dir *logDir, do func(*log.Log)) {
	for _, p := range b.d.list(dir) {
		if b.ctx.Err() != nil {
			return
		}
		do(p.l)
	}
}

// sideBySide is like eachLog, but visits the given logs concurrently, so that their syncs overlap.
func (b *background) sideBySide(list []placed, do func(*log.Log)) {
	logio.Parallel(len(list), b.d.SideBySide(), func(i int) {
		if b.ctx.Err() == nil {
			do(list[i].l)
		}
	})
}

func (b *background) checkpoint(dir *logDir, kind logfile.CheckpointKind) {
	if dir.offline() != nil {
		return
	}
	if err := b.d.writeCheckpoint(dir, kind); err != nil {
		b.d.checkpointFailed(dir, err)
	}
}

func (b *background) saveIndexes(dir *logDir) {
	b.eachLog(dir, func(l *log.Log) {
		if err := l.Maintenance().SaveIndexes(); b.d.needsWarning(dir, err) {
			b.d.slog.Warn("cannot write indexes", "dir", l.Dir(), "error", err)
		}
	})
}

// retention deletes the old segments of a directory, and returns the delay until the next check.
func (b *background) retention(dir *logDir) (next time.Duration) {
	b.d.reviewSoon(dir)
	list, provisional := b.d.list(dir), 0
	for _, p := range list {
		if p.l.Config().IsProvisional() {
			provisional++
		}
	}
	b.sideBySide(list, func(l *log.Log) {
		if err := l.Maintenance().CheckRetention(b.ctx); logio.IsNoSpace(err) {
			b.d.logDiskFull(dir, err)
		} else if err != nil {
			b.d.slog.Warn("retention failed", "dir", l.Dir(), "error", err)
		}
	})
	if provisional > 0 && provisional != dir.work.provisional {
		b.d.slog.Info("retention and compaction wait for the settings of topics", "logs", provisional, "dir", dir.path)
	}
	dir.work.provisional = provisional
	// If no log has its settings, the broker is still waiting for the metadata. Check again soon,
	// instead of after a whole interval.
	if len(list) > 0 && provisional == len(list) {
		return min(max(b.d.o.InitialTaskDelay, time.Second), b.d.o.RetentionCheckInterval)
	}
	return b.d.o.RetentionCheckInterval
}

// minIdle is the minimum time for which a segment must be unused before it is synced and closed. It
// applies even if log.retention.check.interval.ms is shorter, because a closed segment must be
// verified again on its next read.
const minIdle = 10 * time.Second

// releaseIdle closes the files and unloads the indexes of idle segments. A segment is idle if it
// has not been used since the previous call. It also prepares the rolls that the next appends will
// cause.
func (b *background) releaseIdle(dir *logDir) {
	nowMs := b.d.o.Clock().UnixMilli()
	b.sideBySide(b.d.list(dir), func(l *log.Log) {
		b.reportFlush(dir, l, l.Maintenance().Sweep().Close(false))
		b.reportFlush(dir, l, l.Maintenance().PrepareRoll(nowMs))
	})
}

// sweeper closes segment files when too many are open. A first pass closes the files that were not
// used since the previous pass. If that is not enough, a second pass closes all files that are not
// in use right now.
func (b *background) sweeper(dir *logDir) {
	for {
		select {
		case <-b.ctx.Done():
			return
		case <-dir.work.wakeSweeper:
		}
		files := &b.d.files
		b.sweeping.Add(1)
		for round := 0; round < 2 && files.NearLimit(); round++ {
			b.sweep(dir)
		}
		// Wake the goroutines that wait to open a file, but only if there is room below the
		// open-file limit or this is the last sweeper to finish. If woken earlier, they would
		// busy-loop until a slower disk has closed its files.
		if b.sweeping.Add(-1) == 0 || !files.Full() {
			files.Swept()
		}
	}
}

// sweep closes the idle files of a directory. It syncs them first, with one sync of the whole disk
// if possible.
func (b *background) sweep(dir *logDir) {
	var idle []*log.IdleFile
	for _, p := range b.d.list(dir) {
		if b.ctx.Err() != nil {
			return
		}
		if f := p.l.Maintenance().Sweep(); f != nil {
			idle = append(idle, f)
		}
	}
	synced := len(idle) > 1 && dir.late.TrySync()
	logio.Parallel(len(idle), b.d.SideBySide(), func(i int) {
		if b.ctx.Err() == nil {
			b.reportFlush(dir, idle[i].Log, idle[i].Close(synced))
		}
	})
}

// removeAfter schedules the removal of files. If Close comes first, the removal is dropped; the
// next start recognizes the files by their names, and removes them.
func (b *background) removeAfter(dir *logDir, delay time.Duration, do func()) {
	b.mu.Lock()
	dir.work.removes = append(dir.work.removes, removal{b.d.o.Clock().Add(delay), do})
	b.mu.Unlock()
	wake.Up(dir.work.wakeRemover)
}

func (b *background) remover(dir *logDir) {
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	for {
		timer.Reset(b.removeDue(dir))
		select {
		case <-b.ctx.Done():
			return
		case <-dir.work.wakeRemover:
		case <-timer.C:
		}
	}
}

// removeDue runs the removals that are due, and returns how long to wait for the next one.
func (b *background) removeDue(dir *logDir) time.Duration {
	now := b.d.o.Clock()
	next := now.Add(time.Hour)
	var due []func()
	b.mu.Lock()
	dir.work.removes = slices.DeleteFunc(dir.work.removes, func(r removal) bool {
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
			break // The next start removes the remaining files.
		}
		do()
	}
	return next.Sub(b.d.o.Clock())
}

// reportFlush logs the error of a background flush, if any. The next roll or the next interval
// retries the flush.
func (b *background) reportFlush(dir *logDir, l *log.Log, err error) {
	if b.d.needsWarning(dir, err) {
		b.d.slog.Warn("flush failed", "dir", l.Dir(), "error", err)
	}
}

// Step runs the background work that is due: flushes, checkpoints, retention and removals.
// Simulations call it in place of the goroutines that Options.Stepped disables. It handles the logs
// in the order of their names, so that runs are repeatable.
func (d *Dirs) Step() {
	b := &d.background
	for _, dir := range d.dirs {
		logs := b.takeFlushes(dir)
		for _, p := range d.list(dir) {
			if offset, ok := logs[p.l]; ok {
				b.reportFlush(dir, p.l, p.l.Maintenance().FlushRolled(b.ctx, offset))
			}
		}
		b.removeDue(dir)
	}
	now := d.o.Clock()
	for _, p := range b.periodic {
		if !p.due.After(now) {
			p.due = now.Add(p.do())
		}
	}
}
