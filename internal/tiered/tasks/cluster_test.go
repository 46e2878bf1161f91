package tasks

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/metadata"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
	"gregor/internal/storage/objstore/storetest"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/layout"
)

var (
	orders     = tiered.Partition{Topic: "orders", TopicID: metadata.UUID{1}}
	errFailing = errors.New("the test lets this call fail")
)

const (
	segmentRecords = 10
	interval       = 30 * time.Second
)

// cluster is a set of fake brokers with real logs and an in-memory remote store. The brokers share
// one copy of the remote log metadata, so they all see each change at once.
type cluster struct {
	t     *testing.T
	store *storetest.Memory

	mu      sync.Mutex
	state   catalog.State
	records int // number of records written to the catalog
	deleted map[metadata.UUID]bool
	brokers []*broker
}

// broker is a fake broker around the Tasks under test. It implements their Catalog, Bucket and
// Guard interfaces, so that a test can block or fail any call.
type broker struct {
	c      *cluster
	id     int32
	store  *storetest.Memory
	bucket *layout.Bucket
	board  *health.Board
	fs     vfs.FS

	// The cluster's mutex guards the fields below.
	tasks        *Tasks
	replicas     []*testReplica
	leadsCatalog bool
	// hook runs before and after each blocking call, with a point name such as "before Add". If it
	// returns an error, the call fails with that error.
	hook func(ctx context.Context, point string) error
}

type testReplica struct {
	id  tiered.Partition
	log *log.Log
	b   *broker

	mu   sync.Mutex
	role Role
}

func newCluster(t *testing.T) *cluster {
	return &cluster{t: t, store: storetest.NewMemory(), deleted: map[metadata.UUID]bool{}}
}

// addBroker starts a broker. The first broker acts as the leader of __remote_log_metadata.
func (c *cluster) addBroker(change ...func(*Options)) *broker {
	return c.addBrokerOn(c.store.Client(), change...)
}

func (c *cluster) addBrokerOn(store *storetest.Memory, change ...func(*Options)) *broker {
	b := &broker{
		c: c, store: store, bucket: layout.New(store, layout.Options{Prefix: "p/"}), board: &health.Board{}, fs: vfstest.NewMem(time.Now),
	}
	c.mu.Lock()
	b.id = int32(len(c.brokers) + 1)
	b.leadsCatalog = b.id == 1
	c.brokers = append(c.brokers, b)
	c.mu.Unlock()
	b.start(change...)
	c.t.Cleanup(func() {
		b.stop()
		for _, r := range b.replicas {
			r.log.Close()
		}
	})
	return b
}

func (b *broker) start(change ...func(*Options)) {
	o := Options{
		Broker: b.id, Catalog: b, Bucket: b, Guard: b, Board: b.board,
		Replicas:      b.listReplicas,
		TopicExists:   b.c.topicExists,
		CommitPending: func(ctx context.Context, _ tiered.Partition) error { return b.at(ctx, "CommitPending") },
		AwaitMetadata: func(ctx context.Context) error { return b.at(ctx, "AwaitMetadata") },
	}
	for _, f := range change {
		f(&o)
	}
	tasks := New(o)
	b.c.locked(func() { b.tasks = tasks })
}

// stop simulates the end of the broker's process, by closing and discarding its Tasks.
func (b *broker) stop() {
	var tasks *Tasks
	b.c.locked(func() {
		tasks = b.tasks
		b.tasks = nil
	})
	if tasks != nil {
		tasks.Close()
	}
}

func (c *cluster) locked(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

func (c *cluster) running() (all []*Tasks) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, b := range c.brokers {
		if b.tasks != nil {
			all = append(all, b.tasks)
		}
	}
	return all
}

func (c *cluster) wake() {
	for _, tasks := range c.running() {
		tasks.Wake()
	}
}

func (c *cluster) topicExists(id metadata.UUID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.deleted[id]
}

// removeTopic makes a topic disappear from the metadata, without notifying the brokers of a
// deletion.
func (c *cluster) removeTopic(id metadata.UUID) {
	c.locked(func() { c.deleted[id] = true })
	c.wake()
}

func (b *broker) listReplicas() (all []Replica) {
	b.c.mu.Lock()
	defer b.c.mu.Unlock()
	for _, r := range b.replicas {
		if !b.c.deleted[r.id.TopicID] {
			all = append(all, r)
		}
	}
	return all
}

func (b *broker) setHook(hook func(ctx context.Context, point string) error) {
	b.c.locked(func() { b.hook = hook })
}

// failAt makes each call fail with err when it reaches the named point, such as "before Add".
func (b *broker) failAt(point string, err error) {
	b.setHook(func(_ context.Context, reached string) error {
		if reached == point {
			return err
		}
		return nil
	})
}

// holdAt blocks each call that reaches the named point, such as "before Add". The call continues
// when release is called, or fails when its context ends.
func (b *broker) holdAt(point string) (release func()) {
	released := make(chan struct{})
	b.setHook(func(ctx context.Context, reached string) error {
		if reached != point {
			return nil
		}
		select {
		case <-released:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	})
	return func() { close(released) }
}

func (b *broker) at(ctx context.Context, point string) error {
	b.c.mu.Lock()
	hook := b.hook
	b.c.mu.Unlock()
	if hook == nil || ctx.Err() != nil {
		return ctx.Err()
	}
	return hook(ctx, point)
}

func (b *broker) call(ctx context.Context, name string, do func() error) error {
	if err := b.at(ctx, "before "+name); err != nil {
		return err
	}
	if err := do(); err != nil {
		return err
	}
	return b.at(ctx, "after "+name)
}

func (c *cluster) view(id tiered.Partition) catalog.View {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.state.View(id)
}

func (c *cluster) apply(kind catalog.Kind, segments ...tiered.Segment) (err error) {
	c.locked(func() {
		for _, s := range segments {
			c.records++
			applyErr := c.state.Apply(catalog.Record{Kind: kind, Segment: s})
			if applyErr != nil && (kind != catalog.UpdateSegment || s.State == tiered.CopyFinished) {
				err = applyErr
			}
		}
	})
	for _, tasks := range c.running() {
		tasks.Changed(segments[0].Partition)
	}
	return err
}

func (b *broker) View(id tiered.Partition) (catalog.View, error) {
	if err := b.at(context.Background(), "View"); err != nil {
		return catalog.View{}, err
	}
	return b.c.view(id), nil
}

func (b *broker) Reachable(tiered.Partition) error { return nil }

func (b *broker) Sync(ctx context.Context, _ tiered.Partition) error { return b.at(ctx, "Sync") }

func (b *broker) Partitions() (all []tiered.Partition) {
	b.c.locked(func() { all = b.c.state.Partitions() })
	return all
}

func (b *broker) Leads(tiered.Partition) (leads bool) {
	b.c.locked(func() { leads = b.leadsCatalog })
	return leads
}

func (b *broker) Add(ctx context.Context, s tiered.Segment) error {
	return b.call(ctx, "Add", func() error { return b.c.apply(catalog.AddSegment, s) })
}

func (b *broker) Update(ctx context.Context, segments ...tiered.Segment) error {
	name := [...]string{"CopyStarted", "CopyFinished", "DeleteStarted", "DeleteFinished"}[segments[0].State]
	return b.call(ctx, name, func() error { return b.c.apply(catalog.UpdateSegment, segments...) })
}

func (b *broker) MarkDeleted(ctx context.Context, id tiered.Partition) error {
	return b.call(ctx, "MarkDeleted", func() error { return b.c.apply(catalog.DeletePartition, tiered.Segment{Partition: id}) })
}

func (b *broker) Allow(ctx context.Context) error { return b.at(ctx, "Allow") }

func (b *broker) Upload(ctx context.Context, s tiered.Segment, source *log.SegmentCopy) (custom []byte, err error) {
	err = b.call(ctx, "Upload", func() error {
		custom, err = b.bucket.Upload(ctx, s, source)
		return err
	})
	return custom, err
}

func (b *broker) Probe(ctx context.Context, s tiered.Segment) error {
	return b.call(ctx, "Probe", func() error { return b.bucket.Probe(ctx, s) })
}

func (b *broker) Open(ctx context.Context, s tiered.Segment, wanted ...layout.Index) (*layout.Opened, log.SegmentIndexes, error) {
	return b.bucket.Open(ctx, s, wanted...)
}

// Delete removes the segments from the remote store. It fails the test if the remote log metadata
// lists one of them in a state other than DeleteStarted.
func (b *broker) Delete(ctx context.Context, segments ...tiered.Segment) error {
	return b.call(ctx, "Delete", func() error {
		for _, s := range segments {
			recorded, found := b.c.view(s.Partition).Get(s.First, s.ID)
			if found && recorded.State != tiered.DeleteStarted {
				b.c.t.Errorf("broker %d deletes the objects of the segment at %d, whose state is %d", b.id, s.First, recorded.State)
			}
		}
		return b.bucket.Delete(ctx, segments...)
	})
}

// tieredConfig returns a log configuration that uploads segments without delay, deletes the local
// copies after the upload, and keeps the remote copies forever.
func tieredConfig() *log.Config {
	config := log.DefaultConfig()
	config.RetentionMs = -1
	config.SegmentIndexBytes = 1024
	config.Tiering = log.Tiering{Enabled: true, LocalRetentionMs: -1, LocalRetentionBytes: 0, CopyLagBytes: -1}
	return config
}

func (b *broker) addReplica(id tiered.Partition) *testReplica {
	l, err := log.Open(log.Options{
		Dir: "/" + id.String(), Topic: id.Topic, Partition: id.Index, TopicID: id.TopicID, Config: tieredConfig(), FS: b.fs, Tiered: true,
	})
	if err != nil {
		b.c.t.Fatal(err)
	}
	r := &testReplica{id: id, log: l, b: b}
	b.c.locked(func() { b.replicas = append(b.replicas, r) })
	b.c.wake()
	return r
}

func (r *testReplica) Topic() string          { return r.id.Topic }
func (r *testReplica) TopicID() metadata.UUID { return r.id.TopicID }
func (r *testReplica) Index() int32           { return r.id.Index }
func (r *testReplica) Log() *log.Log          { return r.log }

func (r *testReplica) Role() Role {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.role
}

func (r *testReplica) RaiseStart(offset int64, epoch int32) error {
	return r.b.call(context.Background(), "RaiseStart", func() error {
		if role := r.Role(); !role.Leads || role.Epoch != epoch {
			return errors.New("not the leader")
		}
		_, err := r.log.DeleteRecordsBefore(offset)
		return err
	})
}

func (r *testReplica) setRole(role Role) {
	r.mu.Lock()
	r.role = role
	r.mu.Unlock()
	r.b.c.wake()
}

func (r *testReplica) lead(epoch int32) { r.setRole(Role{Leads: true, Epoch: epoch}) }

func (r *testReplica) configure(change func(*log.Config)) {
	config := *r.log.Config()
	change(&config)
	r.log.SetConfig(&config)
	r.b.c.wake()
}

func (r *testReplica) check(err error) {
	r.b.c.t.Helper()
	if err != nil {
		r.b.c.t.Fatal(err)
	}
}

// append appends batches of one record each, and commits none.
func (r *testReplica) append(epoch int32, records int) {
	for range records {
		batch := record.NewBuilder(record.BuilderOptions{})
		batch.Append(time.Now().UnixMilli(), []byte("key"), []byte("value"))
		_, err := r.log.AppendGuarded(batch.Build(), epoch, log.Client, 0)
		r.check(err)
	}
}

// seal rolls the active segment. Only an append can cause a roll, so seal appends a record that
// does not fit into the segment, and then truncates that record.
func (r *testReplica) seal() {
	config := r.log.Config()
	full := *config
	full.SegmentBytes = 100
	r.log.SetConfig(&full)
	r.append(r.log.LatestEpoch(), 1)
	r.log.SetConfig(config)
	r.check(r.log.TruncateTo(r.log.EndOffset() - 1))
}

// produce appends the given number of identical segments to each replica. It seals them, and
// advances the high watermark to the log end.
func produce(epoch int32, segments int, replicas ...*testReplica) {
	for _, r := range replicas {
		for range segments {
			r.append(epoch, segmentRecords)
			r.seal()
		}
		r.log.SetHighWatermark(r.log.EndOffset())
	}
}

// trim applies the local retention.
func (r *testReplica) trim() {
	_, err := r.log.DeleteOldSegments(context.Background())
	r.check(err)
	r.b.c.wake()
	synctest.Wait()
}

// segmentBytes returns the size of one sealed segment. The produce helper makes them all equally
// large.
func (r *testReplica) segmentBytes() int64 {
	_, sealed, bytes := r.log.SizeFrom(0)
	return bytes / int64(sealed)
}

func pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// soon is long enough for any background work that does not wait for a retry or a periodic timer.
const soon = 3 * pollInterval

// segments describes a partition's remote segments by their offsets, such as "0-9". It adds "
// started" for an unfinished upload, and " deleting" for an unfinished deletion.
func (c *cluster) segments(id tiered.Partition) (all []string) {
	for s := range c.view(id).All() {
		all = append(all, fmt.Sprintf("%d-%d%s", s.First, s.Last, [...]string{" started", "", " deleting"}[s.State]))
	}
	slices.Sort(all)
	return all
}

func (c *cluster) wantCatalog(want ...string) {
	c.t.Helper()
	if got := c.segments(orders); !slices.Equal(got, want) {
		c.t.Fatalf("the catalog has %q, want %q", got, want)
	}
}

// wantSegments checks that the remote log metadata lists exactly these segments, and that the
// remote store contains exactly their objects.
func (c *cluster) wantSegments(want ...string) {
	c.t.Helper()
	c.wantCatalog(want...)
	var keys []string
	for s := range c.view(orders).All() {
		keys = append(keys, c.brokers[0].bucket.Keys(s).All()...)
	}
	slices.Sort(keys)
	if got := c.store.Keys("p/"); !slices.Equal(got, keys) {
		c.t.Fatalf("the store has %q, want %q", got, keys)
	}
}

func (r *testReplica) wantCopied(want int64) {
	r.b.c.t.Helper()
	if got := max(r.log.Copied(), 0); got != want {
		r.b.c.t.Fatalf("broker %d takes the records below %d for copied, want %d", r.b.id, got, want)
	}
}

func (r *testReplica) wantStart(want int64) {
	r.b.c.t.Helper()
	if got := r.log.StartOffset(); got != want {
		r.b.c.t.Fatalf("the log of broker %d starts at %d, want %d", r.b.id, got, want)
	}
}

func (r *testReplica) wantLocalStart(want int64) {
	r.b.c.t.Helper()
	if got := r.log.LocalStartOffset(); got != want {
		r.b.c.t.Fatalf("the local records of broker %d start at %d, want %d", r.b.id, got, want)
	}
}

func (b *broker) wantProblems(want ...health.Kind) {
	b.c.t.Helper()
	var got []health.Kind
	for _, p := range b.board.Problems() {
		got = append(got, p.Kind)
	}
	if !slices.Equal(got, want) {
		b.c.t.Fatalf("broker %d has the problems %+v, want %q", b.id, b.board.Problems(), want)
	}
}

// newPair returns a cluster with one partition of the topic "orders". Broker 1 is its leader in
// epoch 1, and broker 2 its follower.
func newPair(t *testing.T) (c *cluster, leader, follower *testReplica) {
	c = newCluster(t)
	leader = c.addBroker().addReplica(orders)
	follower = c.addBroker().addReplica(orders)
	leader.lead(1)
	return c, leader, follower
}
