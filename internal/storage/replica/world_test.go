package replica

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logdirs"
	"gregor/internal/storage/replica/fetcher"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// world is a simulated cluster without goroutines. Each broker is a Manager on an in-memory disk,
// and the controller is just a metadata image. Metadata changes and fetch requests are delivered
// only when the test asks for it.
type world struct {
	t       testing.TB
	cluster string
	clock   time.Time
	brokers map[int32]*testBroker

	truth        *metadata.Image
	lag          time.Duration
	partitionMax int32
	steps        [][]metadata.Record
	epoch        int64 // the most recently assigned broker epoch

	altered   int // the number of AlterPartition requests so far
	alterFail *kerr.Error
	alterLost bool // AlterPartition takes effect, but its response is lost
	alterBy   func(broker int32) (fail, lost bool)

	// assignDirs handles the brokers' AssignReplicasToDirs requests. If it is nil, they send none.
	assignDirs func(context.Context, *kmsg.AssignReplicasToDirsRequest, func(*kmsg.AssignReplicasToDirsResponse, error))
	// oldController simulates a controller that does not bump the leader epoch when a broker
	// reports that it has lost a replica.
	oldController bool

	tier *fakeTier // tiered storage for brokers that start from now on; may be nil
}

type testBroker struct {
	w     *world
	id    int32
	fs    *vfstest.Mem
	up    bool
	epoch int64

	dirs    *logdirs.Dirs
	manager *Manager
	image   *metadata.Image
	seen    int // the number of metadata deltas that the broker has applied
	paths   []string

	diskHook func(vfs.Op, string) error // intercepts disk calls after the next start; may be nil
}

func newWorld(t testing.TB, ids ...int32) *world {
	w := &world{
		t: t, cluster: ident.NewUUID().String(), clock: time.UnixMilli(1_700_000_000_000),
		lag: 30 * time.Second, partitionMax: 1 << 20, brokers: make(map[int32]*testBroker),
	}
	w.truth = metadata.NewImage(w.cluster)
	for _, id := range ids {
		w.addBroker(id, "/d")
	}
	t.Cleanup(func() {
		for _, id := range w.ids() {
			if b := w.brokers[id]; b.up {
				b.manager.Close()
				_ = b.dirs.Close()
			}
		}
	})
	return w
}

func (w *world) addBroker(id int32, paths ...string) {
	w.brokers[id] = &testBroker{w: w, id: id, fs: vfstest.NewMem(w.now), paths: paths}
	w.brokers[id].start()
}

func (w *world) now() time.Time { return w.clock }

func (w *world) ids() []int32 {
	var ids []int32
	for id := range w.brokers {
		ids = append(ids, id)
	}
	slices.Sort(ids)
	return ids
}

// change appends a delta to the metadata. Brokers apply it only when the test calls deliver.
func (w *world) change(records ...metadata.Record) {
	w.t.Helper()
	d := metadata.NewDelta(w.truth)
	for _, r := range records {
		if err := d.Apply(r); err != nil {
			w.t.Fatal(err)
		}
	}
	w.truth = d.Image(w.truth.Offset()+int64(len(records)), 1)
	w.steps = append(w.steps, records)
}

// publish appends records to the metadata, and delivers them to all brokers.
func (w *world) publish(records ...metadata.Record) {
	w.t.Helper()
	w.change(records...)
	w.deliver(w.ids()...)
}

// deliver applies all pending metadata changes to the given brokers, if they are running.
func (w *world) deliver(ids ...int32) {
	w.t.Helper()
	for _, id := range ids {
		b := w.brokers[id]
		for b.up && b.seen < len(w.steps) {
			b.step()
		}
	}
}

// step applies the next metadata delta to the broker.
func (b *testBroker) step() {
	d := metadata.NewDelta(b.image)
	for _, r := range b.w.steps[b.seen] {
		if err := d.Apply(r); err != nil {
			b.w.t.Fatal(err)
		}
	}
	b.seen++
	b.image = d.Image(b.image.Offset()+1, 1)
	b.manager.Publish(d, b.image)
}

// start starts and registers the broker. It does not add the broker to any ISR.
func (b *testBroker) start() {
	w := b.w
	w.t.Helper()
	var err error
	var disk vfs.FS = b.fs
	if b.diskHook != nil {
		disk = &vfs.Fault{FS: b.fs, Hook: b.diskHook}
	}
	b.dirs, err = logdirs.Open(logdirs.Options{Paths: b.paths, ClusterID: w.cluster, NodeID: b.id, FS: disk, Clock: w.now, Stepped: true})
	if err != nil {
		w.t.Fatal(err)
	}
	w.epoch++
	b.epoch, b.up = w.epoch, true
	epoch := b.epoch
	b.image, b.seen = metadata.NewImage(w.cluster), 0
	logger := slog.New(slog.DiscardHandler)
	if testing.Verbose() {
		logger = slog.New(slog.NewTextHandler(testWriter{w.t}, nil)).With("broker", b.id)
	}
	b.manager = NewManager(Options{
		NodeID: b.id, Dirs: b.dirs, Clock: w.now, Inline: true, Logger: logger,
		TopicConfig: func(_ string, overrides map[string]string) (TopicConfig, error) {
			c := TopicConfig{Log: log.DefaultConfig(), MinInSyncReplicas: 1}
			if v, ok := overrides["min.insync.replicas"]; ok {
				fmt.Sscan(v, &c.MinInSyncReplicas)
			}
			if v, ok := overrides["flush.messages"]; ok {
				fmt.Sscan(v, &c.Log.FlushMessages)
			}
			configureTiering(&c, overrides)
			return c, nil
		},
		BrokerEpoch: func() int64 { return epoch },
		Alter:       w.alter,
		AssignDirs:  w.assignDirs,
		Fetching:    func() fetcher.Config { f := fetcher.DefaultConfig(); f.PartitionMax = w.partitionMax; return f },
		LagTime:     func() time.Duration { return max(w.lag, time.Second) },
	})
	if w.tier != nil {
		b.manager.o.Tier = w.tier
	}
	w.change(&metadata.RegisterBrokerRecord{BrokerID: b.id, IncarnationID: ident.NewUUID(), BrokerEpoch: b.epoch})
	b.stepTogether()
}

// stepTogether applies all pending metadata changes to the broker in a single delta, as happens
// when a broker starts or has fallen behind.
func (b *testBroker) stepTogether() {
	d := metadata.NewDelta(b.image)
	for ; b.seen < len(b.w.steps); b.seen++ {
		for _, r := range b.w.steps[b.seen] {
			if err := d.Apply(r); err != nil {
				b.w.t.Fatal(err)
			}
		}
	}
	b.image = d.Image(b.w.truth.Offset(), 1)
	b.manager.Publish(d, b.image)
}

type testWriter struct{ t testing.TB }

func (w testWriter) Write(b []byte) (int, error) {
	w.t.Logf("%s", strings.TrimSpace(string(b)))
	return len(b), nil
}

// kill simulates killing the broker's process. Unlike in a power failure, unsynced data survives.
func (b *testBroker) kill() {
	b.up = false
	b.manager.Close()
	b.fs.Kill()
	for _, o := range b.w.brokers {
		if o.up {
			o.manager.FetchBroken(b.id)
		}
	}
}

// cut simulates a power failure, which loses some or all of the data that was not synced.
func (b *testBroker) cut(rnd *rand.Rand) {
	b.kill()
	b.fs = b.fs.Crash(rnd)
}

// fence simulates the controller fencing a broker: it removes the broker from the ISRs, and elects
// new leaders for its partitions.
func (w *world) fence(id int32) {
	w.t.Helper()
	records := []metadata.Record{&metadata.BrokerRegistrationChangeRecord{BrokerID: id, BrokerEpoch: w.truth.Broker(id).Epoch, Fenced: 1}}
	for t := range w.truth.Topics() {
		for i, p := range t.Partitions {
			if r := w.without(t, int32(i), p, id); r != nil {
				records = append(records, r)
			}
		}
	}
	w.change(records...)
}

func (w *world) without(t *metadata.Topic, index int32, p *metadata.Partition, id int32) metadata.Record {
	r := metadata.NewPartitionChangeRecord()
	r.TopicID, r.PartitionID = t.ID, index
	isr := slices.DeleteFunc(slices.Clone(p.ISR), func(o int32) bool { return o == id })
	changed := false
	if len(isr) > 0 && len(isr) < len(p.ISR) {
		r.ISR, changed = isr, true
	}
	if p.Leader == id {
		r.Leader, changed = metadata.NoLeader, true
		for _, o := range p.Replicas {
			if b := w.truth.Broker(o); slices.Contains(isr, o) && b != nil && !b.Fenced {
				r.Leader = o
				break
			}
		}
	}
	if !changed {
		return nil
	}
	return r
}

// revive elects a leader for each leaderless partition that has an unfenced broker in its ISR.
func (w *world) revive() {
	w.t.Helper()
	for t := range w.truth.Topics() {
		for i, p := range t.Partitions {
			if p.Leader != metadata.NoLeader {
				continue
			}
			for _, id := range p.ISR {
				if b := w.truth.Broker(id); b != nil && !b.Fenced {
					r := metadata.NewPartitionChangeRecord()
					r.TopicID, r.PartitionID, r.Leader = t.ID, int32(i), id
					w.change(r)
					break
				}
			}
		}
	}
}

// alter handles an AlterPartition request in place of the controller.
func (w *world) alter(_ context.Context, req *kmsg.AlterPartitionRequest, done func(*kmsg.AlterPartitionResponse, error)) {
	w.altered++
	lost := w.alterLost
	if w.alterBy != nil {
		var fail bool
		fail, lost = w.alterBy(req.BrokerID)
		if fail {
			done(nil, errors.New("the controller cannot be reached"))
			return
		}
	}
	resp := req.ResponseKind().(*kmsg.AlterPartitionResponse)
	if w.alterFail != nil {
		done(nil, w.alterFail)
		return
	}
	if b := w.truth.Broker(req.BrokerID); b == nil || b.Epoch != req.BrokerEpoch {
		resp.ErrorCode = kerr.StaleBrokerEpoch.Code
		done(resp, nil)
		return
	}
	for _, t := range req.Topics {
		rt := kmsg.NewAlterPartitionResponseTopic()
		rt.TopidID = t.TopicID
		for _, in := range t.Partitions {
			out := kmsg.NewAlterPartitionResponseTopicPartition()
			out.Partition = in.Partition
			p := w.truth.TopicByID(t.TopicID).Partitions[in.Partition]
			var isr []int32
			for _, member := range in.NewEpochISR {
				isr = append(isr, member.BrokerID)
				if b := w.truth.Broker(member.BrokerID); b == nil || b.Fenced || member.BrokerEpoch >= 0 && member.BrokerEpoch != b.Epoch {
					out.ErrorCode = kerr.IneligibleReplica.Code
				}
			}
			switch {
			case in.LeaderEpoch < p.LeaderEpoch:
				out.ErrorCode = kerr.FencedLeaderEpoch.Code
			case p.Leader != req.BrokerID:
				out.ErrorCode = kerr.InvalidRequest.Code
			case in.PartitionEpoch != p.PartitionEpoch:
				out.ErrorCode = kerr.InvalidUpdateVersion.Code
			}
			if out.ErrorCode == 0 {
				r := metadata.NewPartitionChangeRecord()
				r.TopicID, r.PartitionID, r.ISR = t.TopicID, in.Partition, isr
				r.LeaderRecoveryState = in.LeaderRecoveryState
				w.change(r)
				p = p.Merge(r)
				out.LeaderID, out.LeaderEpoch, out.PartitionEpoch, out.ISR = p.Leader, p.LeaderEpoch, p.PartitionEpoch, p.ISR
			}
			rt.Partitions = append(rt.Partitions, out)
		}
		resp.Topics = append(resp.Topics, rt)
	}
	if lost {
		done(nil, errors.New("connection lost"))
		return
	}
	done(resp, nil)
}

// elect returns a metadata record that makes a broker the leader of partition 0. Without isr
// arguments, the ISR stays unchanged.
func elect(topic string, leader int32, isr ...int32) *metadata.PartitionChangeRecord {
	r := metadata.NewPartitionChangeRecord()
	r.TopicID, r.PartitionID, r.Leader, r.ISR = id(topic), 0, leader, isr
	return r
}

// electUncleanly returns a metadata record that makes an out-of-sync replica the leader.
func electUncleanly(topic string, leader int32) *metadata.PartitionChangeRecord {
	r := elect(topic, leader, leader)
	r.LeaderRecoveryState = int8(metadata.LeaderRecovering)
	return r
}

// fetch delivers a follower's next request to the leader, and the response back to the follower. It
// reports whether an exchange took place.
func (w *world) fetch(from, to int32) bool {
	w.t.Helper()
	a, b := w.brokers[from], w.brokers[to]
	if !a.up {
		return false
	}
	req := a.manager.NextFetch(to)
	if req == nil {
		return false
	}
	if !b.up {
		a.manager.FetchBroken(to)
		return false
	}
	if err := a.manager.TakeFetched(to, b.manager.Serve(serialized(w.t, req))); err != nil {
		w.t.Fatal(err)
	}
	return true
}

// serialized encodes and decodes a request, as if it had been sent over the network.
func serialized(t testing.TB, req kmsg.Request) kmsg.Request {
	t.Helper()
	req.SetVersion(req.MaxVersion())
	if r, ok := req.(*kmsg.FetchRequest); ok {
		r.Version = 17
	}
	again := kmsg.RequestForKey(req.Key())
	again.SetVersion(req.GetVersion())
	if err := again.ReadFrom(req.AppendTo(nil)); err != nil {
		t.Fatal(err)
	}
	return again
}

// settle runs 30 rounds of metadata delivery and replica fetches, which is enough for the cluster
// to reach a steady state.
func (w *world) settle() {
	w.t.Helper()
	for range 30 {
		w.deliver(w.ids()...)
		w.clock = w.clock.Add(100 * time.Millisecond)
		for _, from := range w.ids() {
			if b := w.brokers[from]; b.up {
				b.manager.Tick()
				for _, to := range b.manager.Remotes() {
					w.fetch(from, to)
				}
			}
		}
	}
}

func (w *world) partition(broker int32, topic string) *Partition {
	w.t.Helper()
	p, err := w.brokers[broker].manager.Partition(topic, 0)
	if err != nil {
		w.t.Fatal(err)
	}
	return p
}

// produce appends values as one batch. If done is not nil, it is called with the result of the
// commit.
func (w *world) produce(leader int32, topic string, acks int16, done func(error), values ...string) Appended {
	w.t.Helper()
	p := w.partition(leader, topic)
	b := record.NewBuilder(record.BuilderOptions{})
	for _, v := range values {
		b.Append(w.clock.UnixMilli(), nil, []byte(v))
	}
	info, err := p.Append(b.Build(), acks, NoEpoch, log.Client)
	if err != nil {
		w.t.Fatal(err)
	}
	if done != nil {
		p.AwaitCommit(info.LastOffset, info.LeaderEpoch, done)
	}
	return info
}

// values returns the records of the broker's replica in order, each as "value@epoch".
func (b *testBroker) values(topic string) []string {
	b.w.t.Helper()
	l := b.dirs.Get(topic, 0)
	if l == nil {
		return nil
	}
	return logValues(b.w.t, l)
}

func logValues(t testing.TB, l *log.Log) (list []string) {
	t.Helper()
	for offset := l.StartOffset(); offset < l.EndOffset(); {
		s, err := l.Read(offset, l.EndOffset(), 1<<20, true)
		if err != nil {
			t.Fatal(err)
		}
		bytes, err := s.Bytes()
		s.Close()
		if err != nil {
			t.Fatal(err)
		}
		for len(bytes) > 0 {
			batch, rest, err := record.Next(bytes)
			if err != nil {
				t.Fatal(err)
			}
			for r, err := range batch.Records() {
				if err != nil {
					t.Fatal(err)
				}
				if r.Offset >= offset {
					list = append(list, fmt.Sprintf("%s@%d", r.Value, batch.LeaderEpoch()))
				}
			}
			offset, bytes = batch.NextOffset(), rest
		}
	}
	return list
}

// same checks that the topic's replica on each given broker has exactly the wanted record values.
func (w *world) same(topic string, want []string, brokers ...int32) {
	w.t.Helper()
	for _, id := range brokers {
		if got := w.brokers[id].values(topic); !slices.Equal(got, want) {
			w.t.Errorf("broker %d has %q, want %q", id, got, want)
		}
	}
}

func (w *world) isr(topic string, want ...int32) {
	w.t.Helper()
	got := slices.Sorted(slices.Values(w.truth.Topic(topic).Partitions[0].ISR))
	if !slices.Equal(got, want) {
		w.t.Errorf("ISR of %s is %v, want %v", topic, got, want)
	}
}

// topic creates a topic with one partition on the given brokers. The first broker is the leader.
func (w *world) topic(name string, replicas ...int32) {
	w.t.Helper()
	p := &metadata.PartitionRecord{TopicID: id(name), Replicas: replicas, ISR: replicas, Leader: replicas[0]}
	w.publish(&metadata.TopicRecord{Name: name, TopicID: id(name)}, p)
}

// fetchError is the error of the first partition of a Fetch.
func fetchError(resp kmsg.Response) int16 {
	return resp.(*kmsg.FetchResponse).Topics[0].Partitions[0].ErrorCode
}
