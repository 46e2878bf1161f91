package resume

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"gregor/internal/base/backoff"
	"gregor/internal/base/clock"
	"gregor/internal/base/health"
	"gregor/internal/base/wake"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log"
	"gregor/internal/tiered"
	"gregor/internal/tiered/backup"
	"gregor/internal/tiered/catalog"
)

const (
	// partitionsAtOnce limits how many logs are compared with the remote store concurrently.
	partitionsAtOnce = 16
	firstPause       = 50 * time.Millisecond
	longestPause     = 2 * time.Second
	// longestGapsPause is the longest pause between two searches of the remote store for segments
	// whose metadata is lost. It exceeds longestPause, because the segments may never be found, and
	// each search has to list the store.
	longestGapsPause = time.Minute
	// shortWait is the initial timeout for listing a partition's remote segments. There are two
	// sources for that list: __remote_log_metadata and the remote store itself. If one times out,
	// the broker tries to do without it.
	shortWait = 3 * time.Second
	// lastAttempt is the minimum time that a new leader gets to compare its log with the remote
	// store, even if remote.log.recovery.timeout.ms has already expired.
	lastAttempt = 10 * time.Second
	// requestTimeout limits a single request. The whole comparison of a log with the remote store
	// has no fixed limit, because a partition may have any number of segments.
	requestTimeout = 2 * time.Minute
)

// Resumer compares the logs of one broker with the remote store.
type Resumer struct {
	o        Options
	wake     chan struct{}
	slots    chan struct{}
	claim    *shared[struct{}]
	backup   *shared[backup.Cluster]
	problems health.Board
}

// New returns a Resumer. Call [Resumer.Run] to start it.
func New(o Options) *Resumer {
	r := &Resumer{o: o, wake: make(chan struct{}, 1), slots: make(chan struct{}, partitionsAtOnce)}
	r.claim = &shared[struct{}]{load: r.findClaim, timeout: shortWait}
	r.backup = &shared[backup.Cluster]{load: r.readBackup, timeout: requestTimeout}
	return r
}

// Wake makes the Resumer check again which replicas need a comparison with the remote store, and
// which topics are being restored. Call it when either may have changed. It does not block.
func (r *Resumer) Wake() { wake.Up(r.wake) }

// Run compares the logs of this broker's replicas with the remote store, until ctx ends.
// Options.Questions lists the replicas that need a comparison. Each comparison gets its own
// goroutine, so that a failing partition does not delay other partitions.
func (r *Resumer) Run(ctx context.Context) {
	defer r.o.Board.Watch(r.problems.ReportTo)()
	var running sync.WaitGroup
	defer running.Wait()
	var jobs map[Question]context.CancelFunc
	var restoring map[string]bool
	for ctx.Err() == nil {
		jobs = r.updateJobs(ctx, &running, jobs)
		restoring = r.reportRestores(restoring)
		// Wake-ups often come in bursts. Pause, so that one pass handles them all.
		clock.Sleep(ctx, firstPause)
		select {
		case <-r.wake:
		case <-ctx.Done():
		}
	}
}

// updateJobs starts a goroutine for each replica that newly needs a comparison of its log with the
// remote store. It cancels the comparisons that are no longer needed.
func (r *Resumer) updateJobs(
	ctx context.Context, running *sync.WaitGroup, old map[Question]context.CancelFunc,
) map[Question]context.CancelFunc {
	jobs := map[Question]context.CancelFunc{}
	for _, q := range r.o.Questions() {
		jobs[q] = old[q]
		delete(old, q)
		if jobs[q] == nil {
			ctx, cancel := context.WithCancel(ctx)
			jobs[q] = cancel
			running.Go(func() { r.answer(ctx, q) })
		}
	}
	for _, cancel := range old {
		cancel()
	}
	return jobs
}

// reportRestores updates the health problems for unfinished restores, and returns the topics that
// are being restored.
func (r *Resumer) reportRestores(before map[string]bool) map[string]bool {
	now := map[string]bool{}
	image := r.o.Image()
	for topic := range image.Topics() {
		if _, isRestoring := image.Restoring(topic.Name); isRestoring {
			now[topic.Name] = true
			r.problems.Set(health.RestoreUnfinished, topic.Name, "the topic has the setting remote.log.restore")
		}
	}
	for topic := range before {
		if !now[topic] {
			r.problems.Clear(health.RestoreUnfinished, topic)
		}
	}
	return now
}

// attempt holds the state for comparing one replica's log with the remote store. It is reused for
// retries.
type attempt struct {
	*Resumer
	Question
	name     tiered.Partition
	began    time.Time
	local    catalog.Lineage
	syncWait time.Duration
	hasSlot  bool
	// manifests caches the remote segments' manifests across retries. Otherwise the comparison of a
	// partition with many segments might never finish on an unreliable store.
	manifests          *sync.Map
	hasNamedUnreadable bool
}

// answer compares q.Log with the remote store. After an error it retries, until the comparison has
// a result or ctx ends.
func (r *Resumer) answer(ctx context.Context, q Question) {
	a := &attempt{Resumer: r, Question: q, name: tiered.PartitionOf(q.Log), syncWait: shortWait, manifests: &sync.Map{}}
	defer a.report(nil)
	a.report(errors.New("the store or " + ident.RemoteLogTopic + " has not answered yet"))
	asked := time.Now()
	warned := false
	pauses := backoff.Backoff{First: firstPause, Max: longestPause}
	if q.About == Gaps {
		pauses.Max = longestGapsPause
	}
	for {
		err := a.run(ctx)
		if err == nil || ctx.Err() != nil {
			return
		}
		a.report(err)
		if !warned && q.About != Gaps && time.Since(asked) > shortWait {
			warned = true
			r.o.Log.Warn("cannot compare a log with the remote store, which may have more of its records; trying again, see gregor doctor",
				"partition", a.name.String(), "serves", q.About != End, "error", err)
		}
		a.syncWait = min(a.syncWait+time.Second, 10*shortWait)
		if !pauses.Wait(ctx) {
			return
		}
	}
}

// report raises a health problem if comparing the replica's log with the remote store has failed,
// and clears it if err is nil.
//
// It does not report a failed search for remote segments whose metadata is lost (Gaps). Package
// tiered/tasks already reports those segments as missing.
func (a *attempt) report(err error) {
	switch a.About {
	case End:
		a.problems.Track(health.LeaderWaitsForStore, a.name.String(), err)
	case Start:
		a.problems.Track(health.RemoteStartUnknown, a.name.String(), err)
	}
}

func (a *attempt) run(ctx context.Context) error {
	defer a.releaseSlot()
	a.began = time.Now()
	a.local = catalog.LineageOf(a.Log)
	switch {
	case a.About == Gaps:
		return a.fillGaps(ctx)
	case a.About == Start:
		return a.settleStart(ctx)
	case a.SwitchedOff:
		return a.Replica.Resume(log.Resumption{Uncompared: true}, a.Epoch)
	case a.Timeout < 0:
		return a.settleEnd(ctx)
	}
	limited, cancel := context.WithTimeout(ctx, max(a.Timeout-time.Since(a.Since), lastAttempt))
	defer cancel()
	err := a.settleEnd(limited)
	if err == nil || ctx.Err() != nil || !a.isOverdue() {
		return err
	}
	a.o.Log.Warn("a leader goes on without the remote store, because remote.log.recovery.timeout.ms has passed; "+
		"new records may get the offsets of copied ones", "partition", a.name.String(), "log_end", a.local.End, "error", err)
	return a.Replica.Resume(log.Resumption{Uncompared: true}, a.Epoch)
}

func (a *attempt) isOverdue() bool { return a.Timeout >= 0 && time.Since(a.Since) >= a.Timeout }

// currentView returns the partition's remote segments. The result reflects all records that were
// committed to __remote_log_metadata before the call.
func (a *attempt) currentView(ctx context.Context) (catalog.View, error) {
	ctx, cancel := context.WithTimeout(ctx, a.syncWait)
	defer cancel()
	if err := a.o.Catalog.Sync(ctx, a.name); err != nil {
		return catalog.View{}, err
	}
	return a.o.Catalog.View(a.name)
}

// takeSlot waits until fewer than partitionsAtOnce logs are being compared with the remote store.
// This attempt then counts against that limit until it ends.
func (a *attempt) takeSlot(ctx context.Context) error {
	if a.hasSlot {
		return nil
	}
	select {
	case a.slots <- struct{}{}:
		a.hasSlot = true
		return nil
	case <-ctx.Done():
		return fmt.Errorf("other partitions wait for the store: %w", ctx.Err())
	}
}

func (a *attempt) releaseSlot() {
	if a.hasSlot {
		a.hasSlot = false
		<-a.slots
	}
}
