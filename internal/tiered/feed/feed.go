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
	// ErrNotLoaded means that this broker does not know a partition's remote segments yet, because
	// it is still reading __remote_log_metadata.
	ErrNotLoaded = errors.New("this broker has not yet read " + ident.RemoteLogTopic)
	// ErrClosed is returned by calls that Close has interrupted.
	ErrClosed = errors.New("the broker no longer follows " + ident.RemoteLogTopic)
)

// DefaultTimeout is the default of Options.Timeout.
const DefaultTimeout = 2 * time.Minute

// Client returns a requestor for any broker, including the local broker.
type Client = func(broker int32) kmsg.Requestor

// Options holds the settings and dependencies of a Feed.
type Options struct {
	NodeID int32
	Image  func() *metadata.Image
	// Connect returns a client with dedicated connections, and a function that closes them. It does
	// no I/O.
	Connect func() (client Client, closeAll func())
	// Create sends this broker's CreateTopics request to the active controller.
	Create request.Controller

	// Partitions, ReplicationFactor and MinISR apply only if the feed has to create the topic.
	Partitions        int32
	ReplicationFactor int16
	MinISR            int

	// Timeout limits each write to __remote_log_metadata, and each call of Sync. It includes
	// retries, and the time until the feed has read the records.
	Timeout time.Duration

	FS vfs.FS
	// Dirs returns the online log directories. The feed saves a snapshot of its state in one of
	// them, to start faster. If Dirs is nil, no snapshot is used.
	Dirs func() []string

	// Changed is called when the remote segments of a partition have changed. Loaded is called when
	// the feed has first caught up with a partition of __remote_log_metadata. Both may be nil. They
	// are called without a lock, on several goroutines, and must not block.
	Changed func(tiered.Partition)
	Loaded  func()

	Problems *health.Board
	Logger   *slog.Logger
}

// Feed keeps this broker's in-memory catalog of all remote segments up to date. It is safe for
// concurrent use.
type Feed struct {
	o            Options
	ctx          context.Context
	cancel       context.CancelFunc
	running      sync.WaitGroup
	closing      sync.Once
	client       Client // used for all requests except the fetchers'
	closeClient  func()
	imageChanged chan struct{}
	saveDue      chan struct{}
	problems     health.Board
	stopWatching func()
	// tokenHome, modulo the partition count, is the partition of __remote_log_metadata that gets
	// the next catalog.Token. A token is a no-op record for detecting clones of the cluster. After
	// a failed write, tokenHome moves on to the next partition.
	tokenHome atomic.Int32

	// mu guards the fields below and the shards. No other lock is acquired while it is held.
	mu      sync.Mutex
	topicID metadata.UUID
	shards  []*shard // nil while the topic does not exist
	// progress wakes waiting goroutines. It is closed and replaced whenever the state in shards
	// changes.
	progress chan struct{}
	unsaved  int   // records that were read since the last snapshot
	read     int64 // records that were read since New
	changes  int64 // records since New that changed the catalog
}

// New returns a Feed. In the background, the feed creates __remote_log_metadata if necessary, and
// starts reading it.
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

// Close stops the feed and interrupts all waiting calls. It saves the feed's state to disk if
// enough records were read since the last save. It does not wait for other brokers.
func (f *Feed) Close() {
	f.closing.Do(func() {
		f.cancel()
		f.running.Wait()
		f.closeClient()
		f.stopWatching()
		f.saveAtClose()
	})
}

// MetadataChanged notifies the feed that Options.Image has changed. It does not block.
func (f *Feed) MetadataChanged() { wake.Up(f.imageChanged) }

// View returns the remote segments of a partition, according to the records of
// __remote_log_metadata that this broker has read. It never waits. It returns ErrNotLoaded until
// the broker has caught up with these records for the first time.
func (f *Feed) View(p tiered.Partition) (catalog.View, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	s := f.shardOf(p)
	if s == nil || !s.loaded {
		return catalog.View{}, ErrNotLoaded
	}
	return s.state.View(p), nil
}

// Reachable checks the partition of __remote_log_metadata that holds the records about p. It
// returns an error if that partition has no leader or cannot be fetched, in which case Sync and
// writes would block. Reachable itself never blocks.
func (f *Feed) Reachable(p tiered.Partition) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	s := f.shardOf(p)
	if s == nil || s.failure == nil {
		return nil
	}
	return fmt.Errorf("%s is not available: %w", s.name(), s.failure)
}

// shardOf returns the state of the __remote_log_metadata partition that stores the records about p.
// It returns nil while __remote_log_metadata does not exist. The caller holds mu.
func (f *Feed) shardOf(p tiered.Partition) *shard {
	if len(f.shards) == 0 {
		return nil
	}
	return f.shards[catalog.PartitionFor(p, int32(len(f.shards)))]
}

// Partitions returns the tiered partitions that the feed has loaded from __remote_log_metadata, in
// no particular order. Some may have no remote segments left.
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

// Leads reports whether this broker leads the partition of __remote_log_metadata that stores the
// records about p.
func (f *Feed) Leads(p tiered.Partition) bool {
	topic := f.topic()
	if topic == nil {
		return false
	}
	return topic.Partitions[catalog.PartitionFor(p, int32(len(topic.Partitions)))].Leader == f.o.NodeID
}

// TopicID returns the id of __remote_log_metadata, or false while that topic does not exist.
func (f *Feed) TopicID() (metadata.UUID, bool) {
	topic := f.topic()
	if topic == nil {
		return metadata.UUID{}, false
	}
	return topic.ID, true
}

// topic returns __remote_log_metadata from the current metadata image, or nil.
func (f *Feed) topic() *metadata.Topic {
	topic := f.o.Image().Topic(ident.RemoteLogTopic)
	if topic == nil || len(topic.Partitions) == 0 {
		return nil
	}
	return topic
}

// Loaded waits until this broker has caught up with all partitions of __remote_log_metadata.
func (f *Feed) Loaded(ctx context.Context) error {
	ctx, cancel := f.untilClosed(ctx)
	defer cancel()
	return f.await(ctx, f.allLoaded)
}

// allLoaded reports whether __remote_log_metadata exists, and each of its partitions has been read
// to the end. The caller holds mu.
func (f *Feed) allLoaded() bool {
	for _, s := range f.shards {
		if !s.loaded {
			return false
		}
	}
	return len(f.shards) > 0
}

// Sync waits until View(p) reflects all records that were committed to __remote_log_metadata before
// the call.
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

// Stats contains the metrics of a Feed.
type Stats struct {
	Partitions  int   // partitions of __remote_log_metadata
	Loaded      int   // partitions that were read to their end
	Segments    int   // remote segments in the whole cluster
	RecordsRead int64 // records fetched since New
}

// Stats returns the current metrics.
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

// segments returns the number of remote segments in the whole catalog. The caller holds mu.
func (f *Feed) segments() int {
	n := 0
	for _, s := range f.shards {
		n += s.state.Len()
	}
	return n
}

// update calls change with mu held, and wakes the goroutines that wait in await.
func (f *Feed) update(change func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change()
	close(f.progress)
	f.progress = make(chan struct{})
}

// await waits until the done function returns true. It calls that function with mu held.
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

// untilClosed derives a context that is canceled when the feed is closed.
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

// withTimeout is like untilClosed, but the context also ends after Options.Timeout.
func (f *Feed) withTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := f.untilClosed(ctx)
	ctx, stopTimer := context.WithTimeout(ctx, f.o.Timeout)
	return ctx, func() {
		stopTimer()
		cancel()
	}
}
