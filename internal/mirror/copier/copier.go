package copier

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/backoff"
	"gregor/internal/base/wake"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"
	"gregor/internal/storage/replica"
)

const (
	// keepProgress is how long the progress of a partition stays known after its leader epoch has
	// ended. The next epoch may be led here too, and a failover prints the last lag.
	keepProgress = 10 * time.Minute
	// hideTransient is how long an error that usually passes, such as an election at the source, is
	// not shown.
	hideTransient = 3 * time.Second
)

// Settings say how a Copier works.
type Settings struct {
	Source Source
	// IsPaused lets the Copier ask only for the source's offsets.
	IsPaused bool
	// Rate limits the bytes per second. It is 0 for no limit.
	Rate int64
}

// Copier copies the partitions of one mirror that this broker leads. The caller must call Close.
type Copier struct {
	log     *slog.Logger
	budget  *Budget
	copied  atomic.Int64
	wake    chan struct{}
	working sync.WaitGroup

	// mu guards the fields below, and those of partitions and lanes that say so. No other lock is
	// taken while it is held.
	mu         sync.Mutex
	partitions map[Key]*partition
	waiting    map[*partition]struct{} // the partitions that are at the planner
	// current is the run for the newest settings, and stop ends it. runs counts those that have not
	// returned.
	current *run
	stop    context.CancelFunc
	runs    int
}

// Leadership is a partition that this broker has begun to lead.
type Leadership struct {
	Key
	Target Target
	// Copy tells copies of the same source apart: a topic may be deleted and copied anew, or
	// reversed.
	Copy Copy
	// CaughtUpAt is a time at which the partition is known to have had all records of the source.
	CaughtUpAt time.Time
}

// Copy identifies a topic of this cluster from the time when it began to follow.
type Copy struct {
	TopicID    ident.UUID
	FirstEpoch int32
}

// partition is one leader epoch of a partition.
type partition struct {
	key  Key
	copy Copy
	// The next fields belong to the goroutine that has the partition.
	cursor cursor
	pauses backoff.Backoff
	// behindAt is when the partition was last behind the source, and backlogAt when by much.
	behindAt, backlogAt time.Time
	// offsetBytes is the size of an offset in the last batches, or 0 before the first.
	offsetBytes float64
	// starved is the time that reads have taken in vain since the last batch.
	starved time.Duration

	// Copier.mu guards the rest.
	shown    Progress
	isSynced bool  // isSynced is set if the last answer left nothing to copy.
	lane     *lane // lane is nil while the planner has the partition.
	server   int32 // server is -1 if the partition must be located.
	dueAt    time.Time
	endedAt  time.Time // endedAt is zero until the leader epoch ends.
}

// New returns a Copier, which does nothing until Configure is called. All Copiers of a broker share
// one budget.
func New(budget *Budget, log *slog.Logger) *Copier {
	return &Copier{
		log: log, budget: budget, wake: make(chan struct{}, 1),
		partitions: map[Key]*partition{}, waiting: map[*partition]struct{}{},
	}
}

// Configure ends the reads that are running, and goes on with new settings. It does not block.
func (c *Copier) Configure(s Settings) {
	c.mu.Lock()
	defer c.mu.Unlock()
	previous := c.current
	if previous != nil {
		c.stop()
	}
	ctx, stop := context.WithCancel(context.Background())
	r := newRun(c, s)
	c.current, c.stop = r, stop
	c.runs++
	c.working.Go(func() {
		if previous != nil {
			<-previous.ended
		}
		r.plan(ctx)
		c.mu.Lock()
		c.runs--
		c.mu.Unlock()
		close(r.ended)
	})
}

// Obeys reports whether only the newest settings are in force.
func (c *Copier) Obeys() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.runs == 1
}

// Close ends all reads, and waits for them.
func (c *Copier) Close() {
	c.mu.Lock()
	if c.current != nil {
		c.stop()
	}
	c.mu.Unlock()
	c.working.Wait()
}

// Lead begins to copy a partition. It does not block.
func (c *Copier) Lead(l Leadership) {
	p := &partition{key: l.Key, copy: l.Copy, server: -1, pauses: backoff.Backoff{First: 20 * time.Millisecond, Max: longestPause}}
	p.shown = Progress{SourceEnd: -1, SyncedAt: time.Now(), CaughtUpAt: l.CaughtUpAt}
	c.mu.Lock()
	defer c.mu.Unlock()
	if old := c.partitions[l.Key]; old != nil {
		c.end(old)
		if old.copy == l.Copy {
			p.shown = old.shown
			p.shown.IsVerified = false // Another leader may have changed the log.
			p.shown.syncedAt(l.CaughtUpAt)
		}
	}
	p.cursor = cursor{Progress: p.shown, target: l.Target, lastEpoch: -1}
	c.partitions[l.Key] = p
	c.waiting[p] = struct{}{}
	wake.Up(c.wake)
}

// Resign stops copying a partition. It does not block, because the Target refuses late appends.
func (c *Copier) Resign(key Key) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p := c.partitions[key]; p != nil {
		c.end(p)
	}
}

// end marks the leader epoch of a partition as ended. mu is held.
func (c *Copier) end(p *partition) {
	if !p.endedAt.IsZero() {
		return
	}
	p.shown = p.progress()
	p.endedAt = time.Now()
	delete(c.waiting, p)
	if p.lane != nil {
		p.lane.recalled = append(p.lane.recalled, p)
	}
}

// Progress returns how far a partition has come, also for a while after its leader epoch.
func (c *Copier) Progress(key Key, of Copy) (_ Progress, found bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.partitions[key]
	if p == nil || p.copy != of {
		return Progress{}, false
	}
	progress := p.progress()
	if request.IsTransient(progress.Err) && time.Since(progress.FailingSince) < hideTransient {
		progress.Err = nil
	}
	return progress, true
}

// progress returns what is shown for the partition. An answer that leaves the partition out says
// that it has no new records. Copier.mu is held.
func (p *partition) progress() Progress {
	progress := p.shown
	if p.lane != nil && p.isSynced && p.endedAt.IsZero() {
		progress.syncedAt(p.lane.drainedAt)
	}
	return progress
}

// CopiedBytes returns how many bytes the Copier has appended.
func (c *Copier) CopiedBytes() int64 { return c.copied.Load() }

// show publishes the cursor of a partition, with the result of its last step. mu is held.
func (c *Copier) show(p *partition, err error, now time.Time) {
	if !p.endedAt.IsZero() {
		return
	}
	if errors.Is(err, replica.ErrNotLeader) || errors.Is(err, replica.ErrFencedEpoch) {
		err = request.Transient(err)
	}
	if err == nil && p.starved > longestStarvation {
		err = errStarved
	}
	at := &p.cursor
	switch {
	case err == nil:
		at.FailingSince = time.Time{}
	case at.Err == nil:
		at.FailingSince = now
	}
	at.Err = err
	if at.Missed > p.shown.Missed {
		c.log.Warn("the source of a mirror has deleted records before they were copied; the copy goes on after them",
			"topic", p.key.Topic, "partition", p.key.Partition, "offsets", at.Missed-p.shown.Missed, "source_start", at.SourceStart)
	}
	if at.suspicion != nil && p.shown.suspicion == nil {
		c.log.Error("a mirrored partition has stopped", "topic", p.key.Topic, "partition", p.key.Partition, "error", at.suspicion.Error())
	}
	p.shown = at.Progress
	p.isSynced = err == nil && at.IsVerified && at.end >= at.SourceEnd
}
