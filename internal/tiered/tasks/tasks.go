package tasks

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/logging"
	"gregor/internal/base/vfs"
	"gregor/internal/base/wake"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
)

const (
	// pollInterval is how often watchReplicas checks the logs for changes. A check costs a few
	// atomic loads per log, and no request.
	pollInterval = time.Second
	// catalogTimeout limits each request to __remote_log_metadata or to the controllers.
	catalogTimeout = 30 * time.Second
)

// Tasks does the background work of tiered storage on one broker.
type Tasks struct {
	o        Options
	stop     context.CancelFunc
	loops    sync.WaitGroup
	wake     chan struct{}
	unwatch  func()
	logLimit *logging.Limiter

	partitions atomic.Pointer[map[tiered.Partition]*partition] // replaced by watchReplicas, never modified in place

	surveys      *pool[tiered.Partition]
	copies       *pool[tiered.Partition]
	deletions    *pool[tiered.Partition]
	expiries     *pool[tiered.Partition]
	offloads     *pool[tiered.Partition]
	noticeChecks *pool[tiered.Partition]

	quota     *copyQuota
	pace      pace
	outage    outage
	abandoned abandonedCopies
	sweeper   sweeper
	counters  counters
}

// partition holds the tiering state of one replica. All of it can be rebuilt from the remote log
// metadata and the local log.
type partition struct {
	id      tiered.Partition
	replica atomic.Pointer[Replica]

	seen observation // the replica's state when watchReplicas last saw a change
	// awaited is an offset that the background tasks are waiting for, or 0. When the last stable
	// offset reaches it, the replica is checked again for segments to upload or delete.
	awaited atomic.Int64
	planDue atomic.Bool // the remote segments to delete must be computed again

	// hasProbed is true once this process has successfully read back the remote copy of one of this
	// replica's local segments.
	hasProbed atomic.Bool
	// renewalDue is set if the remote store has lost a segment that can be uploaded again from the
	// local log. See renew.go.
	renewalDue atomic.Bool
	grace      grace

	// newestCopy is the id of the last remote segment that this process has begun to upload.
	newestCopy atomic.Pointer[metadata.UUID]

	// plannedAt is when the remote segments to delete were last computed. Only Tasks.survey uses
	// it.
	plannedAt time.Time
	// lastLost is the id of the last segment that was found missing or damaged in the remote store.
	// Only offloadStep uses it.
	lastLost metadata.UUID
	// copier is the state that is kept between uploads. Only the upload task uses it.
	copier copier

	mu       sync.Mutex // no other lock is acquired while mu is held
	findings findings
	// noticesSeen records when this broker first saw each pending notice. A notice is an entry in
	// the remote segment metadata, which announces that remote segments are about to be deleted.
	noticesSeen map[metadata.UUID]time.Time
}

// observation contains the properties of a replica that are cheap to poll. After any change, the
// replica is checked for due uploads and deletions.
type observation struct {
	log               *log.Log
	config            *log.Config
	role              Role
	start, localStart int64
	dueEnd            int64
	segments          int
	// loaded is true once the partition's remote segment metadata has been loaded.
	loaded bool
}

// New starts the tasks. The caller must call Close.
func New(o Options) *Tasks {
	o = o.withDefaults()
	ctx, stop := context.WithCancel(context.Background())
	t := &Tasks{
		o:        o,
		stop:     stop,
		wake:     make(chan struct{}, 1),
		logLimit: logging.NewLogLimiter(o.Log),
		quota:    &copyQuota{limit: o.CopyBytesPerSecond, used: tiered.Quota{Window: o.CopyWindow}},
		pace:     pace{bytesPerSecond: o.UploadBytesPerSecond},
	}
	t.partitions.Store(&map[tiered.Partition]*partition{})
	t.sweeper = sweeper{wake: make(chan struct{}, 1), deleted: map[metadata.UUID]bool{}, purged: map[metadata.UUID]int64{}}
	t.surveys = newPool(ctx, o.Followers, o.Backoff, t.survey)
	t.copies = newPool(ctx, o.Copiers, o.Backoff, t.copyStep)
	t.deletions = newPool(ctx, o.Expirers, o.Backoff, t.deleteStep)
	t.expiries = newPool(ctx, o.Expirers, o.Backoff, t.expireStep)
	t.offloads = newPool(ctx, o.Copiers, o.Backoff, t.offloadStep)
	t.noticeChecks = newPool(ctx, o.Expirers, o.Backoff, t.checkNotices)
	for _, p := range []*pool[tiered.Partition]{t.surveys, t.copies, t.deletions, t.expiries, t.offloads} {
		p.disk = t.diskOf
	}
	t.unwatch = o.Board.Watch(t.reportProblems)
	t.loops.Go(func() { t.watchReplicas(ctx) })
	t.loops.Go(func() { t.sweepCatalog(ctx) })
	if o.AbortUploads != nil {
		t.loops.Go(func() { t.abortOldUploads(ctx) })
	}
	return t
}

// Close cancels all running tasks, and waits for them. A partition's next leader cleans up after
// interrupted uploads.
func (t *Tasks) Close() {
	t.unwatch()
	t.stop()
	t.loops.Wait()
	t.surveys.close()
	t.copies.close()
	t.deletions.close()
	t.expiries.close()
	t.offloads.close()
	t.noticeChecks.close()
	t.logLimit.Close()
}

// Wake notifies the tasks that the list of replicas, a role or a setting has changed. It does not
// block.
func (t *Tasks) Wake() { wake.Up(t.wake) }

// Changed notifies the tasks that a partition's remote log metadata has changed. It does not block,
// and does not call back into Options.Catalog.
func (t *Tasks) Changed(id tiered.Partition) {
	if p := t.partition(id); p != nil {
		p.planDue.Store(true)
		t.surveys.add(id)
	}
}

// partition returns the state of a local replica, or nil if there is no such replica.
func (t *Tasks) partition(id tiered.Partition) *partition { return (*t.partitions.Load())[id] }

// diskOf returns the watchdog of the disk that stores a partition's log, or nil if there is no log.
func (t *Tasks) diskOf(id tiered.Partition) *vfs.Watchdog {
	if p := t.partition(id); p != nil {
		if l := p.currentReplica().Log(); l != nil {
			return l.Watchdog()
		}
	}
	return nil
}

func (p *partition) currentReplica() Replica { return *p.replica.Load() }

// watchReplicas schedules the checks for segments that are due for upload or deletion. A replica is
// checked whenever it changes, and also once per Options.Interval.
func (t *Tasks) watchReplicas(ctx context.Context) {
	interval := time.NewTicker(t.o.Interval)
	defer interval.Stop()
	poll := time.NewTimer(pollInterval)
	defer poll.Stop()
	t.listReplicas()
	for all := false; ; {
		partitions := *t.partitions.Load()
		for _, p := range partitions {
			t.observe(p, all)
		}
		poll.Stop()
		if len(partitions) > 0 {
			poll.Reset(pollInterval)
		}
		all = false
		select {
		case <-poll.C:
		case <-t.wake:
			t.listReplicas()
		case <-interval.C:
			t.listReplicas()
			all = true
		case <-ctx.Done():
			return
		}
	}
}

func (t *Tasks) listReplicas() {
	before := *t.partitions.Load()
	replicas := t.o.Replicas()
	listed := make(map[tiered.Partition]*partition, len(replicas))
	topics := map[string]bool{}
	for _, replica := range replicas {
		id := tiered.Partition{Topic: replica.Topic(), TopicID: replica.TopicID(), Index: replica.Index()}
		p := before[id]
		if p == nil {
			p = &partition{id: id}
		}
		p.replica.Store(&replica)
		listed[id] = p
		topics[id.Topic] = true
	}
	t.counters.keepTopics(topics)
	t.partitions.Store(&listed)
	for id := range before {
		if listed[id] == nil {
			t.copies.stop(id)
			t.surveys.stop(id)
			t.offloads.stop(id)
			t.noticeChecks.stop(id)
			t.expiries.stop(id)
		}
	}
}

// observe compares a replica's state with p.seen. If it has changed, or if the always argument is
// true, observe schedules a search for segments to upload or delete.
func (t *Tasks) observe(p *partition, always bool) {
	replica := p.currentReplica()
	_, err := t.o.Catalog.View(p.id)
	now := observation{log: replica.Log(), role: replica.Role(), loaded: err == nil}
	reached := false
	if l := now.log; l != nil {
		now.config = l.Config()
		now.start = l.StartOffset()
		now.localStart = l.LocalStartOffset()
		now.dueEnd = l.DueEnd()
		now.segments = l.Segments()
		awaited := p.awaited.Load()
		reached = awaited > 0 && l.LastStableOffset() >= awaited
	}
	if now.log == nil || !now.role.Leads || modeOf(now.config, now.role) != copying {
		t.copies.stop(p.id)
	}
	if always || now != p.seen {
		p.seen = now
		p.planDue.Store(true)
	}
	if reached || p.planDue.Load() {
		t.surveys.add(p.id)
	}
}

// reachable returns an error, without waiting, if the remote segment metadata of partition id is
// unavailable. Background tasks call it first, so that one leaderless partition of the metadata
// topic cannot tie up all workers.
func (t *Tasks) reachable(id tiered.Partition) error {
	return ofCluster(t.o.Catalog.Reachable(id))
}

// currentView returns a partition's remote log metadata, including all changes committed before the
// call.
func (t *Tasks) currentView(ctx context.Context, id tiered.Partition) (catalog.View, error) {
	if err := t.reachable(id); err != nil {
		return catalog.View{}, err
	}
	err := withTimeout(ctx, func(ctx context.Context) error { return t.o.Catalog.Sync(ctx, id) })
	if err != nil {
		return catalog.View{}, fmt.Errorf("cannot read %s: %w", ident.RemoteLogTopic, err)
	}
	return t.o.Catalog.View(id)
}

// record writes the new state of the segments to __remote_log_metadata, and waits for the commit.
func (t *Tasks) record(ctx context.Context, state tiered.State, segments ...tiered.Segment) error {
	if len(segments) == 0 {
		return nil
	}
	updates := make([]tiered.Segment, len(segments))
	for i, s := range segments {
		s.State = state
		s.Broker = t.o.Broker
		s.EventMs = t.o.Now().UnixMilli()
		updates[i] = s
	}
	return writeCatalog(ctx, func(ctx context.Context) error { return t.o.Catalog.Update(ctx, updates...) })
}

// writeCatalog runs a write to __remote_log_metadata with a timeout, and adds the name of that
// topic to any error.
func writeCatalog(ctx context.Context, write func(context.Context) error) error {
	if err := withTimeout(ctx, write); err != nil {
		return fmt.Errorf("cannot write to %s: %w", ident.RemoteLogTopic, err)
	}
	return nil
}

// withTimeout runs a request to __remote_log_metadata or to the controllers, for at most
// catalogTimeout. It wraps any error in a clusterError, to distinguish it from failures of the
// remote store.
func withTimeout(ctx context.Context, call func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, catalogTimeout)
	defer cancel()
	return ofCluster(call(ctx))
}
