package share

import (
	"context"
	"errors"
	"log/slog"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/config"
	"gregor/internal/coordinator/share/flight"
	"gregor/internal/coordinator/sharestate"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logdirs"
	"gregor/internal/storage/replica"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	here, elsewhere int32 = 1, 2 // the ids of the broker under test and of the fake broker
	group                 = "g"
	lockTime              = 30 * time.Second
)

// t0 and t1 are the partitions of the topic t. Most tests use only t0.
var t0, t1 = ident.TopicIDPartition{TopicID: topicID("t"), Partition: 0}, ident.TopicIDPartition{TopicID: topicID("t"), Partition: 1}

func topicID(name string) (id metadata.UUID) {
	copy(id[:], name+"................")
	return id
}

// fixture is one broker with real logs on an in-memory disk. It leads the partitions t0 and t1,
// which are both assigned to the share group. The share coordinator is on a second, fake broker.
type fixture struct {
	t           *testing.T
	manager     *Manager
	replicas    *replica.Manager
	coordinator *fakeCoordinator
	local       *sharestate.Service // this broker's share coordinator; idle until a test elects it
	image       atomic.Pointer[metadata.Image]
	settings    atomic.Pointer[Settings]
	unreadable  atomic.Bool // reads of the disk fail
	diskReads   atomic.Int64
	tier        fakeTier

	// This function plays the other broker, and answers the requests that are sent to it. It may
	// block.
	send func(kmsg.Request) (kmsg.Response, error)
}

// withBroker runs a test with a new fixture, in a synctest bubble. The bubble also catches leaked
// goroutines.
func withBroker(t *testing.T, test func(f *fixture)) {
	synctest.Test(t, func(t *testing.T) { test(newFixture(t)) })
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{t: t}
	logger := slog.New(slog.DiscardHandler)
	f.settings.Store(&Settings{
		Earliest: true, Rules: flight.Rules{LockMs: lockTime.Milliseconds(), MaxLocks: 100, MaxDeliveries: 5, Renew: true},
	})
	f.openReplicas()
	f.createTopic("t", here, here)
	f.createTopic(ident.ShareStateTopic, elsewhere)

	f.coordinator = newFakeCoordinator(t, logger)
	f.send = f.coordinator.answer
	f.coordinator.initialize(t0, sharestate.Unknown)
	f.coordinator.initialize(t1, sharestate.Unknown)
	f.local = sharestate.NewService(coordinatorConfig, logger)
	t.Cleanup(f.local.Close)

	f.manager = NewManager(Options{
		NodeID: here, MaxSessions: 8, Image: f.image.Load, Replicas: f.replicas, Coordinator: f.local, Logger: logger,
		Settings: func(string) *Settings { return f.settings.Load() },
		Send: func(broker int32, req kmsg.Request, done func(kmsg.Response, error)) {
			if broker != elsewhere {
				t.Errorf("a request goes to broker %d, want %d", broker, elsewhere)
			}
			go func() { done(f.send(req)) }()
		},
		Create: func(_ context.Context, topic string, configs map[string]string) error {
			f.createTopic(topic, here)
			for name, value := range configs {
				f.configureTopic(topic, name, value)
			}
			return nil
		},
		TopicConfig: func(topic string) (*config.Values, error) {
			defaults, _, err := config.ParseBroker(map[string]string{"node.id": "1"})
			if err != nil {
				t.Errorf("the broker's settings: %v", err)
				return nil, err
			}
			return config.Topic(defaults, f.image.Load().Config(metadata.TopicConfig, topic))
		},
	})
	t.Cleanup(f.manager.Close)
	return f
}

func (f *fixture) openReplicas() {
	cluster := topicID("cluster").String()
	disk := &vfs.Fault{FS: vfstest.NewMem(nil), Hook: func(op vfs.Op, _ string) error {
		if op == vfs.OpRead {
			f.diskReads.Add(1)
		}
		if op == vfs.OpRead && f.unreadable.Load() {
			return vfs.ErrFault
		}
		return nil
	}}
	dirs, err := logdirs.Open(logdirs.Options{Paths: []string{"/data"}, ClusterID: cluster, NodeID: here, FS: disk})
	f.must(err)
	f.t.Cleanup(func() { dirs.Close() })
	f.image.Store(metadata.NewImage(cluster))
	f.replicas = replica.NewManager(replica.Options{
		NodeID: here, Dirs: dirs, Tier: &f.tier, TopicConfig: func(_ string, overrides map[string]string) (replica.TopicConfig, error) {
			c := log.DefaultConfig()
			c.CleanupCompact = overrides["cleanup.policy"] == "compact"
			c.Tiering.Enabled = overrides["remote.storage.enable"] == "true"
			if bytes, err := strconv.Atoi(overrides["internal.segment.bytes"]); err == nil {
				c.SegmentBytes = bytes
			}
			return replica.TopicConfig{Log: c, MinInSyncReplicas: 1}, nil
		},
	})
	f.t.Cleanup(f.replicas.Close)
}

func (f *fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) wantError(what string, got, want error) {
	f.t.Helper()
	if !errors.Is(got, want) {
		f.t.Fatalf("%s: got the error %v, want %v", what, got, want)
	}
}

func wantEqual[T comparable](f *fixture, what string, got, want T) {
	f.t.Helper()
	if got != want {
		f.t.Fatalf("%s:\n got %v\nwant %v", what, got, want)
	}
}

// set changes the settings of the group.
func (f *fixture) set(change func(*Settings)) {
	s := *f.settings.Load()
	change(&s)
	f.settings.Store(&s)
}

func (f *fixture) publish(records ...metadata.Record) {
	old := f.image.Load()
	delta := metadata.NewDelta(old)
	for _, r := range records {
		if err := delta.Apply(r); err != nil {
			f.t.Errorf("applying %+v: %v", r, err)
		}
	}
	image := delta.Image(old.Offset()+int64(len(records)), 1)
	f.replicas.Publish(delta, image)
	f.image.Store(image)
}

// createTopic makes a partition for each leader. Both brokers have a replica, and only the leader
// is in sync.
func (f *fixture) createTopic(name string, leaders ...int32) {
	records := []metadata.Record{&metadata.TopicRecord{Name: name, TopicID: topicID(name)}}
	for i, leader := range leaders {
		records = append(records, &metadata.PartitionRecord{
			TopicID: topicID(name), PartitionID: int32(i), Replicas: []int32{here, elsewhere}, ISR: []int32{leader}, Leader: leader,
		})
	}
	f.publish(records...)
}

func (f *fixture) configureTopic(topic, name, value string) {
	f.publish(&metadata.ConfigRecord{ResourceType: int8(metadata.TopicConfig), ResourceName: topic, Name: name, Value: &value})
}

// elect makes the given broker the leader and the only ISR member of the topic's partition 0.
func (f *fixture) elect(topic string, leader int32) { f.electWithISR(topic, leader, leader) }

func (f *fixture) electWithISR(topic string, leader int32, isr ...int32) {
	r := metadata.NewPartitionChangeRecord()
	r.TopicID, r.PartitionID, r.Leader, r.ISR = topicID(topic), 0, leader, isr
	f.publish(r)
}

// setISR changes the ISR of a topic's partition 0. The other broker never fetches, so the high
// watermark cannot advance while that broker is in the ISR.
func (f *fixture) setISR(topic string, isr ...int32) {
	r := metadata.NewPartitionChangeRecord()
	r.TopicID, r.PartitionID, r.ISR = topicID(topic), 0, isr
	f.publish(r)
}

// failOver moves the leadership of partition t0 to the other broker and back. This broker thereby
// loses its in-memory state, and must reload the stored state.
func (f *fixture) failOver() {
	f.elect("t", elsewhere)
	f.elect("t", here)
}

func (f *fixture) replica(tp ident.TopicIDPartition) *replica.Partition {
	f.t.Helper()
	p, err := f.replicas.PartitionByID(tp.TopicID, tp.Partition)
	f.must(err)
	return p
}

// produce appends one batch per count, with that many records. Each record's value is its offset.
// The result is the size of the last batch.
func (f *fixture) produce(tp ident.TopicIDPartition, counts ...int) (bytes int) {
	f.t.Helper()
	for _, n := range counts {
		bytes = f.appendBatch(tp, n, record.BuilderOptions{})
	}
	return bytes
}

func (f *fixture) appendBatch(tp ident.TopicIDPartition, records int, o record.BuilderOptions) (bytes int) {
	f.t.Helper()
	p, builder := f.replica(tp), record.NewBuilder(o)
	for i := range int64(records) {
		builder.Append(time.Now().UnixMilli(), []byte("key"), strconv.AppendInt(nil, p.Log().EndOffset()+i, 10))
	}
	batch := builder.Build()
	_, err := p.Append(batch, replica.AcksLeader, replica.NoEpoch, log.Client)
	f.must(err)
	return len(batch)
}

// produceInTransaction appends one record to t0.
func (f *fixture) produceInTransaction(producer int64, sequence int32) {
	f.t.Helper()
	f.appendBatch(t0, 1, record.BuilderOptions{Transactional: true, Producer: &record.Producer{ID: producer, BaseSequence: sequence}})
}

func (f *fixture) endTransaction(producer int64, commit bool) {
	f.t.Helper()
	_, err := f.replica(t0).AppendMarker(log.Marker{ProducerID: producer, Commit: commit}, replica.NoEpoch)
	f.must(err)
}

// deleteBefore moves the log start of t0.
func (f *fixture) deleteBefore(offset int64) {
	f.t.Helper()
	_, err := f.replica(t0).Log().DeleteRecordsBefore(offset)
	f.must(err)
}

// pending is a call that runs in the background.
type pending[T any] struct {
	f      *fixture
	result chan T
}

func start[T any](f *fixture, call func() T) pending[T] {
	p := pending[T]{f, make(chan T, 1)}
	go func() { p.result <- call() }()
	return p
}

// wantWaiting checks that the call is still blocked. It does not advance the simulated clock.
func (p pending[T]) wantWaiting(when string) {
	p.f.t.Helper()
	synctest.Wait()
	if len(p.result) > 0 {
		p.f.t.Fatalf("%s: got the answer %v, want none yet", when, <-p.result)
	}
}

// now returns the call's result. It fails the test unless the call completes without any simulated
// time passing.
func (p pending[T]) now(when string) T {
	p.f.t.Helper()
	synctest.Wait()
	if len(p.result) == 0 {
		p.f.t.Fatalf("%s: got no answer, want one at once", when)
	}
	return <-p.result
}
