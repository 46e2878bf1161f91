package reader

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/base/logging"
	"gregor/internal/network/quota"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/layout"
)

// The defaults of Options.
const (
	DefaultCacheBytes      = 64 << 20
	DefaultIndexCacheBytes = 32 << 20
	DefaultThreads         = 10
)

const (
	// minCacheBytes is the least that lets several downloads run at once.
	minCacheBytes = 16 * pageSize
	// sweepInterval is how often the reader looks for what nobody uses any more.
	sweepInterval = 30 * time.Second
)

// Errors of a Reader, besides those of the catalog, the layout and the store. None means that an offset is out of range.
var (
	ErrClosed = errors.New("the reader of remote records is closed")
	// ErrNoSegment means that the catalog has no finished segment with records that the log expects in the store.
	ErrNoSegment = errors.New("no remote segment has the records")
)

// Catalog knows the remote segments.
type Catalog interface {
	// View returns the segments of a partition. It never waits.
	View(p tiered.Partition) (catalog.View, error)
	// Sync returns when the view has all that was recorded before the call.
	Sync(ctx context.Context, p tiered.Partition) error
}

// Options configure a Reader. Bucket and Catalog are required.
type Options struct {
	Bucket  *layout.Bucket
	Catalog Catalog

	// CacheBytes bounds the downloaded records; 0 is DefaultCacheBytes. Responses that are not sent yet take up to half as much again.
	CacheBytes int64
	// IndexCacheBytes bounds the manifests and indexes of opened segments; 0 is DefaultIndexCacheBytes. Segments that are
	// being read may take three times as much.
	IndexCacheBytes int64
	// ReadAheadBytes is the most that is downloaded ahead of one consumer of one partition; 0 is its share of the cache, and a negative
	// value is none.
	ReadAheadBytes int64
	// Threads returns the number of Kafka's reader threads; nil is DefaultThreads. For each, two downloads may run at once, and four
	// segments may be opened. It is called under a lock, and must not block.
	Threads func() int

	// MaxBytesPerSecond returns the quota of all remote reads of the broker. nil, or a value that is not positive, is no limit.
	MaxBytesPerSecond func() int64
	QuotaWindow       quota.Window // the zero value is 11 samples of a second

	// HasTopic reports whether a topic exists. The counters of other topics are dropped. nil keeps all.
	HasTopic func(name string) bool
	Board    *health.Board
	Log      *slog.Logger
}

// Reader reads remote records. Its methods may be called from any goroutine. An unused Reader has no goroutine and no timer.
type Reader struct {
	o         Options
	ctx       context.Context // ends with Close
	cancel    context.CancelFunc
	running   sync.WaitGroup // the goroutines of jobs
	stopWatch func()
	lines     *logging.Limiter
	stateRoom chan struct{} // has an element for each StateAt that reads from the store

	buffers       bufferPool
	responseBytes atomic.Int64 // of slices that are not closed yet

	mu       sync.Mutex
	closed   bool
	segments segmentCache
	pages    pageCache
	jobs     jobs
	streams  streams
	problems map[tiered.Partition]*problem
	served   *quota.Rate
	counters counters
	sweeper  *time.Timer // nil while there is nothing to sweep
}

// New returns a Reader. The caller closes it.
func New(o Options) *Reader {
	o.CacheBytes = max(cmp.Or(o.CacheBytes, DefaultCacheBytes), minCacheBytes)
	o.IndexCacheBytes = cmp.Or(o.IndexCacheBytes, DefaultIndexCacheBytes)
	o.ReadAheadBytes = cmp.Or(o.ReadAheadBytes, o.CacheBytes)
	o.QuotaWindow = cmp.Or(o.QuotaWindow, quota.Window{Samples: 11, Width: time.Second})
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	r := &Reader{
		o:         o,
		lines:     logging.NewLogLimiter(o.Log),
		stateRoom: make(chan struct{}, concurrentStates),
		problems:  map[tiered.Partition]*problem{},
		served:    quota.NewRate(o.QuotaWindow),
	}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	r.pages = pageCache{limit: o.CacheBytes, buffers: &r.buffers}
	r.segments = segmentCache{limit: o.IndexCacheBytes, pages: &r.pages, byKey: map[segmentKey]*segment{}}
	r.streams.byPartition = map[tiered.Partition][]*stream{}
	r.counters.topics = map[string]*TopicStats{}
	r.stopWatch = o.Board.Watch(r.reportProblems)
	return r
}

// Close ends all jobs, and wakes those who wait for them. Slices that were returned stay valid.
func (r *Reader) Close() {
	r.mu.Lock()
	r.closed = true
	r.dropQueuedJobs()
	if r.sweeper != nil {
		r.sweeper.Stop()
	}
	r.mu.Unlock()

	r.cancel()
	r.running.Wait()
	r.stopWatch()
	r.lines.Close()

	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range r.segments.byKey {
		r.segments.evict(s)
	}
}

// concurrency returns how many downloads may run at once. Twice as many segments may be opened, since that takes two requests.
func (r *Reader) concurrency() int {
	if r.o.Threads == nil {
		return 2 * DefaultThreads
	}
	return 2 * max(1, r.o.Threads())
}

// sweepLater makes sure that a sweep follows. The caller holds mu.
func (r *Reader) sweepLater() {
	if r.sweeper == nil && !r.closed {
		r.sweeper = time.AfterFunc(sweepInterval, r.sweep)
	}
}

// sweep frees what nobody has used for a while, so that a broker whose consumers have caught up needs no memory for remote reads.
func (r *Reader) sweep() {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	r.segments.expire(now)
	r.streams.expire(now)
	r.expireProblems(now)
	r.sweeper = nil
	if len(r.segments.byKey)+len(r.streams.byPartition)+len(r.problems) > 0 {
		r.sweepLater()
	}
}
