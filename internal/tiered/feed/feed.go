package feed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/base/vfs"
	"gregor/internal/base/wake"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var (
	// ErrNotLoaded says that this broker has not yet read what the topic has about a partition.
	ErrNotLoaded = errors.New("this broker has not yet read " + ident.RemoteLogTopic)
	// ErrClosed is the error of calls that Close has ended.
	ErrClosed = errors.New("the broker no longer follows " + ident.RemoteLogTopic)
)

// DefaultTimeout is the default of Options.Timeout.
const DefaultTimeout = 2 * time.Minute

// Client returns the way to a broker, also to this one.
type Client = func(broker int32) kmsg.Requestor

// Options are the parts of a broker that a Feed needs.
type Options struct {
	NodeID int32
	Image  func() *metadata.Image
	// Connect returns connections that nobody else uses, and the function that closes them. It does no I/O.
	Connect func() (client Client, closeAll func())
	// Create passes a request of the broker itself to the active controller. done is called at most once.
	Create request.Controller

	// The shape of a new topic. An existing one is used as it is.
	Partitions        int32
	ReplicationFactor int16
	MinISR            int

	// Timeout limits a write or a Sync, together with its retries and the wait for the records to be applied.
	Timeout time.Duration

	FS vfs.FS
	// Dirs returns the log directories that are online. The snapshot is a file in one of them. With nil there is no snapshot.
	Dirs func() []string

	// Changed is called when the view of a partition has changed. Loaded is called when View has stopped returning ErrNotLoaded for
	// some partitions. Both may be nil. They are called without a lock, on several goroutines, and must not block.
	Changed func(tiered.Partition)
	Loaded  func()

	Problems *health.Board
	Logger   *slog.Logger
}

// Feed knows the remote segments of the whole cluster. Its methods may be called from any goroutine.
type Feed struct {
	o            Options
	ctx          context.Context
	cancel       context.CancelFunc
	running      sync.WaitGroup
	closing      sync.Once
	client       Client // for all but long polls
	closeClient  func()
	imageChanged chan struct{}
	saveDue      chan struct{}
	problems     health.Board
	stopWatching func()
	tokenHome    atomic.Int32 // the partition that gets the next token, modulo their number

	mu       sync.Mutex // a leaf; guards the rest, and the shards
	topicID  metadata.UUID
	shards   []*shard      // nil while the metadata has no topic
	progress chan struct{} // closed and replaced when the shards have changed
	unsaved  int           // records that were read since the last snapshot
	read     int64         // records that were read since New
	changes  int64         // those of them that have had an effect
}

// New returns a Feed. In the background it creates the topic if that is missing, and reads it.
func New(o Options) *Feed {
	o.Timeout = cmp.Or(o.Timeout, DefaultTimeout)
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	f := &Feed{
		o:            o,
		imageChanged: make(chan struct{}, 1),
		saveDue:      make(chan struct{}, 1),
		progress:     make(chan struct{}),
	}
	f.ctx, f.cancel = context.WithCancel(context.Background())
	f.client, f.closeClient = o.Connect()
	f.stopWatching = o.Problems.Watch(f.problems.ReportTo)
	f.running.Go(f.followTopic)
	f.running.Go(f.saveWhenDue)
	return f
}

// Close ends all calls that wait, and writes a snapshot if that is worth it. It waits for no other broker.
func (f *Feed) Close() {
	f.closing.Do(func() {
		f.cancel()
		f.running.Wait()
		f.closeClient()
		f.stopWatching()
		f.saveAtClose()
	})
}

// MetadataChanged makes the feed look at Options.Image. It does not block.
func (f *Feed) MetadataChanged() { wake.Up(f.imageChanged) }

// View returns the segments of a partition, as far as this broker has read the topic. It never waits. The error is ErrNotLoaded
// until the broker has once read to the end.
func (f *Feed) View(p tiered.Partition) (catalog.View, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	s := f.shardOf(p)
	if s == nil || !s.loaded {
		return catalog.View{}, ErrNotLoaded
	}
	return s.state.View(p), nil
}

// Reachable returns an error while the partition of the topic that has the records of p has no leader, or cannot be read from it.
// Sync and the writes would wait then. It never waits itself.
func (f *Feed) Reachable(p tiered.Partition) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	s := f.shardOf(p)
	if s == nil || s.failure == nil {
		return nil
	}
	return fmt.Errorf("%s is not available: %w", s.name(), s.failure)
}

// shardOf returns nil while there is no topic. The caller holds mu.
func (f *Feed) shardOf(p tiered.Partition) *shard {
	if len(f.shards) == 0 {
		return nil
	}
	return f.shards[catalog.PartitionFor(p, int32(len(f.shards)))]
}

// Partitions returns the partitions that the loaded part of the topic has records of, in no order. Some may have no segments left.
func (f *Feed) Partitions() []tiered.Partition {
	f.mu.Lock()
	defer f.mu.Unlock()
	var all []tiered.Partition
	for _, s := range f.shards {
		if s.loaded {
			all = append(all, s.state.Partitions()...)
		}
	}
	return all
}

// Leads reports whether this broker leads the partition of the topic that has the records of p.
func (f *Feed) Leads(p tiered.Partition) bool {
	topic := f.topic()
	if topic == nil {
		return false
	}
	return topic.Partitions[catalog.PartitionFor(p, int32(len(topic.Partitions)))].Leader == f.o.NodeID
}

// TopicID returns the id of the topic, or false while it does not exist.
func (f *Feed) TopicID() (metadata.UUID, bool) {
	topic := f.topic()
	if topic == nil {
		return metadata.UUID{}, false
	}
	return topic.ID, true
}

// topic returns the topic as the metadata has it now, or nil.
func (f *Feed) topic() *metadata.Topic {
	topic := f.o.Image().Topic(ident.RemoteLogTopic)
	if topic == nil || len(topic.Partitions) == 0 {
		return nil
	}
	return topic
}

// Loaded waits until View works for all partitions.
func (f *Feed) Loaded(ctx context.Context) error {
	ctx, cancel := f.untilClosed(ctx)
	defer cancel()
	return f.await(ctx, f.allLoaded)
}

// allLoaded is called with mu held.
func (f *Feed) allLoaded() bool {
	for _, s := range f.shards {
		if !s.loaded {
			return false
		}
	}
	return len(f.shards) > 0
}

// Sync returns when the view of p has all that was committed before the call.
func (f *Feed) Sync(ctx context.Context, p tiered.Partition) error {
	ctx, cancel := f.withTimeout(ctx)
	defer cancel()
	err := f.retry(ctx, func() error {
		to, err := f.awaitLeader(ctx, p)
		if err != nil {
			return err
		}
		end, err := to.offset(ctx, f.client(to.broker), request.Latest)
		if err != nil {
			return to.wrap(err)
		}
		return f.awaitOffset(ctx, to, end)
	})
	if err != nil {
		return fmt.Errorf("cannot read the remote segments of %s: %w", p, err)
	}
	return nil
}

// Stats are the figures of a Feed.
type Stats struct {
	Partitions  int   // of the topic
	Loaded      int   // how many of them are loaded
	Segments    int   // of the whole cluster
	RecordsRead int64 // from the topic, since New
}

// Stats returns the present figures.
func (f *Feed) Stats() Stats {
	f.mu.Lock()
	defer f.mu.Unlock()
	stats := Stats{Partitions: len(f.shards), Segments: f.segments(), RecordsRead: f.read}
	for _, s := range f.shards {
		if s.loaded {
			stats.Loaded++
		}
	}
	return stats
}

// segments is called with mu held.
func (f *Feed) segments() int {
	n := 0
	for _, s := range f.shards {
		n += s.state.Len()
	}
	return n
}

// update changes shards under the lock, and wakes those who wait.
func (f *Feed) update(change func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change()
	close(f.progress)
	f.progress = make(chan struct{})
}

// await waits until done, which is called with mu held, returns true.
func (f *Feed) await(ctx context.Context, done func() bool) error {
	for {
		f.mu.Lock()
		finished := done()
		progress := f.progress
		f.mu.Unlock()
		if finished {
			return nil
		}
		select {
		case <-progress:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// untilClosed returns a context that Close ends too.
func (f *Feed) untilClosed(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	if f.ctx.Err() != nil {
		cancel(ErrClosed)
	}
	stop := context.AfterFunc(f.ctx, func() { cancel(ErrClosed) })
	return ctx, func() {
		stop()
		cancel(nil)
	}
}

// withTimeout returns a context that Close and Options.Timeout end too.
func (f *Feed) withTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := f.untilClosed(ctx)
	ctx, stopTimer := context.WithTimeout(ctx, f.o.Timeout)
	return ctx, func() {
		stopTimer()
		cancel()
	}
}
