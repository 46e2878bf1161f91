package resume

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"gregor/internal/clock"
	"gregor/internal/health"
	"gregor/internal/log"
	"gregor/internal/metadata"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
)

const (
	partitionsAtOnce = 16
	firstPause       = 50 * time.Millisecond
	longestPause     = 5 * time.Second
	attemptTimeout   = 2 * time.Minute
)

// Leader is a partition that this broker leads, and that waits for Continue.
type Leader struct {
	Log      tiered.Log
	Continue func(log.RemoteState) error
}

// Catalog has the remote segments of the cluster.
type Catalog interface {
	Sync(ctx context.Context, p tiered.Partition) error
	View(p tiered.Partition) (catalog.View, error)
}

// Options are the parts of a broker that a Resumer needs.
type Options struct {
	Image func() *metadata.Image
	// Waiting returns the leaders of a topic that wait.
	Waiting func(topic *metadata.Topic) []Leader
	Catalog Catalog
	// StateAt returns the state after the finished segment that has an offset in an epoch.
	StateAt func(ctx context.Context, l tiered.Log, offset int64, epoch int32) (log.RemoteState, error)

	Log   *slog.Logger
	Board *health.Board
}

// Resumer continues the logs of restored topics.
type Resumer struct {
	o        Options
	wake     chan struct{}
	problems health.Board
}

// New returns a Resumer. It starts nothing.
func New(o Options) *Resumer { return &Resumer{o: o, wake: make(chan struct{}, 1)} }

// Wake says that the replicas have taken new metadata. It does not block.
func (r *Resumer) Wake() {
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// Run works until ctx ends.
func (r *Resumer) Run(ctx context.Context) {
	defer r.o.Board.Watch(r.problems.ReportTo)()
	pause := firstPause
	var restoring map[string]error
	for ctx.Err() == nil {
		restoring = r.report(restoring, r.resumeAll(ctx))
		// While a topic is being restored it looks again by itself: a replica may get its log later than its metadata.
		var again <-chan time.Time
		if len(restoring) > 0 {
			again = time.After(pause)
			pause = min(2*pause, longestPause)
		}
		select {
		case <-again:
		case <-r.wake:
			pause = firstPause
			clock.Sleep(ctx, firstPause) // the next changes often follow at once
		case <-ctx.Done():
		}
	}
}

func (r *Resumer) report(before, now map[string]error) map[string]error {
	for topic := range before {
		if _, goesOn := now[topic]; !goesOn {
			r.problems.Clear(health.RestoreUnfinished, topic)
		}
	}
	for topic, err := range now {
		detail := "the topic has the setting " + metadata.RestoreKey
		if err != nil {
			detail = err.Error()
		}
		if err != nil && before[topic] == nil {
			r.o.Log.Warn("cannot continue a restored partition after its remote segments, and tries again", "error", err)
		}
		r.problems.Set(health.RestoreUnfinished, topic, detail)
	}
	return now
}

// resumeAll returns the topics that are being restored, each with one of the errors of its partitions.
func (r *Resumer) resumeAll(ctx context.Context) map[string]error {
	var (
		mu      sync.Mutex
		results = map[string]error{}
		running sync.WaitGroup
		slots   = make(chan struct{}, partitionsAtOnce)
	)
	note := func(topic string, err error) {
		mu.Lock()
		defer mu.Unlock()
		if results[topic] == nil {
			results[topic] = err
		}
	}
	image := r.o.Image()
	for topic := range image.Topics() {
		restore, isRestoring := image.Restoring(topic.Name)
		if !isRestoring {
			continue
		}
		note(topic.Name, nil)
		for _, leader := range r.o.Waiting(topic) {
			slots <- struct{}{}
			running.Go(func() {
				defer func() { <-slots }()
				err := r.resume(ctx, leader, restore)
				if ctx.Err() == nil {
					note(topic.Name, err)
				}
			})
		}
	}
	running.Wait()
	return results
}

func (r *Resumer) resume(ctx context.Context, leader Leader, restore metadata.Restore) error {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	p := tiered.PartitionOf(leader.Log)
	state, err := r.stateOf(ctx, leader.Log, restore.Starts[p.Index])
	if err == nil {
		err = leader.Continue(state)
	}
	if err != nil {
		return fmt.Errorf("restoring %s: %w", p, err)
	}
	r.o.Log.Info("restored a partition from the remote store", "partition", p.String(), "start", state.Start, "end", state.End)
	return nil
}

// stateOf returns where a log goes on. The segments were committed before the topic was created, so after Sync the view has all of
// them. They are of one lineage, which ends with the newest record.
func (r *Resumer) stateOf(ctx context.Context, l tiered.Log, start int64) (log.RemoteState, error) {
	p := tiered.PartitionOf(l)
	err := r.o.Catalog.Sync(ctx, p)
	if err != nil {
		return log.RemoteState{}, err
	}
	view, err := r.o.Catalog.View(p)
	if err != nil {
		return log.RemoteState{}, err
	}
	first, last, found := ends(view)
	if !found || last.Last < start {
		return log.RemoteState{Start: start, End: start}, nil
	}
	state, err := r.o.StateAt(ctx, l, last.Last, LastEpoch(last))
	if err != nil {
		return log.RemoteState{}, err
	}
	state.Start = max(start, first.First)
	if len(state.Epochs) > 0 {
		state.Start = max(state.Start, state.Epochs[0].Start)
	}
	return state, nil
}

// ends returns the finished segments with the lowest offset, and with the newest record.
func ends(view catalog.View) (first, last tiered.Segment, found bool) {
	for s := range view.All() {
		if s.State != tiered.CopyFinished {
			continue
		}
		if !found {
			first = s
		}
		if !found || CompareNewest(s, last) > 0 {
			last = s
		}
		found = true
	}
	return first, last, found
}

// CompareNewest orders segments by their last records. A record of a later leader is newer, even at a lower offset.
func CompareNewest(a, b tiered.Segment) int {
	return cmp.Or(cmp.Compare(LastEpoch(a), LastEpoch(b)), cmp.Compare(a.Last, b.Last))
}

// LastEpoch returns the leader epoch of the last record of a segment, or -1.
func LastEpoch(s tiered.Segment) int32 {
	return catalog.Lineage{Epochs: s.Epochs}.EpochAt(s.Last)
}
