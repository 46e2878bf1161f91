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
	// minCacheBytes is the smallest cache size that allows several concurrent downloads.
	minCacheBytes = 16 * pageSize
	// sweepInterval is how often the reader frees unused cache entries.
	sweepInterval = 30 * time.Second
)

// A Reader returns these errors in addition to the errors of the catalog, the layout and the store.
// They never mean that an offset is out of range.
var (
	ErrClosed = errors.New("the reader of remote records is closed")
	// ErrNoSegment means that the requested records should be in the remote store, but the remote
	// log metadata lists no fully uploaded segment that contains them.
	ErrNoSegment = errors.New("no remote segment has the records")
)

// Catalog provides the list of remote segments.
type Catalog interface {
	// View returns the segments of a partition. It never waits.
	View(p tiered.Partition) (catalog.View, error)
	// Sync waits until View reflects everything that was committed to __remote_log_metadata before
	// the call.
	Sync(ctx context.Context, p tiered.Partition) error
}

// Options configure a Reader. Bucket and Catalog are required.
type Options struct {
	Bucket  *layout.Bucket
	Catalog Catalog

	// CacheBytes limits the cache of downloaded records; 0 means DefaultCacheBytes. In addition,
	// responses that are waiting to be sent may use CacheBytes/2.
	CacheBytes int64
	// IndexCacheBytes limits the cache of the manifests and indexes of remote segments; 0 means
	// DefaultIndexCacheBytes. The cache may grow to three times this size while its entries are in
	// use.
	IndexCacheBytes int64
	// ReadAheadBytes limits the read-ahead for one consumer of one partition. With 0 only the
	// consumer's share of the cache limits it. A negative value disables read-ahead.
	ReadAheadBytes int64
	// Threads returns the configured number of remote reader threads; nil means DefaultThreads. For
	// each thread, two downloads of records may run at once, and four segments may load their
	// manifests and indexes. Threads is called under a lock, and must not block.
	Threads func() int

	// MaxBytesPerSecond returns the quota for all remote reads of the broker. There is no limit if
	// the function is nil, or if its result is not positive.
	MaxBytesPerSecond func() int64
	QuotaWindow       quota.Window // the zero value is 11 samples of a second

	// HasTopic reports whether a topic exists, so that the counters of deleted topics can be
	// dropped. It may be nil.
	HasTopic func(name string) bool
	Board    *health.Board
	Log      *slog.Logger
}

// Reader reads remote records. Its methods may be called from any goroutine. An unused Reader has
// no goroutine and no timer.
type Reader struct {
	o          Options
	ctx        context.Context // ends with Close
	cancel     context.CancelFunc
	running    sync.WaitGroup // the goroutines that open segments and download records
	stopWatch  func()
	lines      *logging.Limiter
	stateSlots chan struct{} // semaphore that limits concurrent calls of StateAt

	buffers       bufferPool
	responseBytes atomic.Int64 // total size of the returned slices that are not yet closed

	mu       sync.Mutex
	closed   bool
	segments segmentCache
	pages    pageCache
	jobs     jobs
	streams  streams
	problems map[tiered.Partition]*problem
	served   tiered.Quota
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
		o:          o,
		lines:      logging.NewLogLimiter(o.Log),
		stateSlots: make(chan struct{}, concurrentStates),
		problems:   map[tiered.Partition]*problem{},
		served:     tiered.Quota{Window: o.QuotaWindow},
	}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	r.pages = pageCache{limit: o.CacheBytes, buffers: &r.buffers}
	r.segments = segmentCache{limit: o.IndexCacheBytes, pages: &r.pages, byKey: map[segmentKey]*segment{}}
	r.streams.byPartition = map[tiered.Partition][]*stream{}
	r.counters.topics = map[string]*TopicStats{}
	r.stopWatch = o.Board.Watch(r.reportProblems)
	return r
}

// Close cancels all jobs, and wakes their waiters. Slices that Read has returned stay valid.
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

// concurrency returns how many downloads of records may run at once. Twice as many segments may
// load their manifests and indexes at once.
func (r *Reader) concurrency() int {
	if r.o.Threads == nil {
		return 2 * DefaultThreads
	}
	return 2 * max(1, r.o.Threads())
}

// sweepLater starts a timer to free idle cache entries, unless one is running. The caller holds mu.
func (r *Reader) sweepLater() {
	if r.sweeper == nil && !r.closed {
		r.sweeper = time.AfterFunc(sweepInterval, r.sweep)
	}
}

// sweep frees idle cache entries, so that remote reads use no memory once all consumers have caught
// up.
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
