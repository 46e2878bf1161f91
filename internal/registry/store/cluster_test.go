package store

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/broker/sequencer"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/record"
	"gregor/internal/protocol/request"
	"gregor/internal/registry/framing"
	"gregor/internal/registry/subjects"
	"gregor/internal/storage/log"
	"gregor/internal/storage/replica"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	testTopic = "_schemas"
	latency   = time.Millisecond // the delay of each response
)

// cluster fakes the controller, the group coordinator and the leader of the _schemas topic. Appends
// go through the real sequencer, which serializes the brokers' writes to that topic.
type cluster struct {
	t         *testing.T
	sequencer *sequencer.Sequencer
	distance  atomic.Int64 // an additional delay of reads, in nanoseconds

	mu           sync.Mutex
	image        *metadata.Image
	frozen       map[int32]*metadata.Image // the stale images of brokers whose metadata lags
	batches      []record.Batch
	end          int64
	epoch        int32
	policy       string
	members      int
	down         bool
	lagging      bool // the new leader does not know the high watermark yet
	commitErr    error
	requests     int
	groups       []kmsg.ListGroupsResponseGroup
	noController bool
	// beforeAppend, if set, runs once before the next append to the schemas topic.
	beforeAppend func()
}

func inCluster(t *testing.T, test func(*testing.T, *cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{t: t, image: metadata.NewImage("c"), frozen: map[int32]*metadata.Image{}, policy: "compact"}
		c.sequencer = sequencer.New(testTopic, func(metadata.UUID) (sequencer.Partition, error) { return c, nil })
		c.addTopic(ident.OffsetsTopic)
		test(t, c)
	})
}

func (c *cluster) locked(change func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change()
}

func (c *cluster) publish(records ...metadata.Record) {
	delta := metadata.NewDelta(c.image)
	for _, r := range records {
		if err := delta.Apply(r); err != nil {
			c.t.Error(err)
		}
	}
	c.image = delta.Image(c.image.Offset()+1, 0)
}

func (c *cluster) partition(id metadata.UUID, index int32) metadata.Record {
	p := metadata.Partition{Replicas: []int32{1}, ISR: []int32{1}, Leader: 1, LeaderEpoch: c.epoch}
	return p.Record(id, index)
}

func (c *cluster) addTopic(name string) {
	id := ident.NewUUID()
	c.publish(&metadata.TopicRecord{Name: name, TopicID: id}, c.partition(id, 0))
}

// serve registers a broker that has a schema registry listener.
func (c *cluster) serve(topic string) {
	serves := metadata.RecordFeature{Name: "gregor.schema.registry." + topic, MaxSupportedVersion: 1}
	c.publish(&metadata.RegisterBrokerRecord{BrokerID: 2, Features: []metadata.RecordFeature{serves}})
}

// elect starts a new leader epoch of the schemas topic, and truncates its log to the given offset.
func (c *cluster) elect(end int64) {
	c.epoch++
	c.end = end
	c.batches = slices.DeleteFunc(c.batches, func(b record.Batch) bool { return b.BaseOffset() >= end })
	c.publish(c.partition(c.image.Topic(testTopic).ID, 0))
}

// produce appends records directly to the schemas topic, as an ordinary Kafka producer would.
func (c *cluster) produce(records ...subjects.Record) {
	b, _ := batchOf(records, time.Now())
	c.add(b)
}

func (c *cluster) add(b record.Batch) {
	b.SetBaseOffset(c.end)
	b.SetLeaderEpoch(c.epoch)
	c.batches = append(c.batches, b)
	c.end = b.NextOffset()
}

func (c *cluster) Topic() string { return testTopic }

func (c *cluster) AppendAt(batch []byte, epoch int32, offset int64) (replica.Appended, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.beforeAppend != nil {
		c.beforeAppend()
		c.beforeAppend = nil
	}
	switch {
	case epoch != c.epoch:
		return replica.Appended{}, kerr.FencedLeaderEpoch
	case offset != c.end:
		return replica.Appended{}, log.ErrUnexpectedOffset
	}
	c.add(batch)
	return replica.Appended{}, nil
}

func (c *cluster) AwaitCommit(_ int64, _ int32, done func(error)) func() bool {
	c.locked(func() { done(c.commitErr) })
	return nil
}

// answer handles a request immediately, but delays the response.
func (c *cluster) answer(of Leadership, serve func() error) error {
	defer time.Sleep(latency + time.Duration(c.distance.Load()))
	c.mu.Lock()
	defer c.mu.Unlock()
	c.requests++
	switch {
	case c.down:
		return errors.New("connection refused")
	case of.Epoch != c.epoch:
		return kerr.FencedLeaderEpoch
	}
	return serve()
}

func (c *cluster) ListOffset(_ context.Context, of Leadership, timestamp int64) (offset int64, err error) {
	err = c.answer(of, func() error {
		if timestamp == request.Latest && c.lagging {
			return kerr.OffsetNotAvailable
		}
		if timestamp == request.Latest {
			offset = c.end
		}
		return nil
	})
	return offset, err
}

func (c *cluster) Read(_ context.Context, of Leadership, from Position) (batches []byte, err error) {
	err = c.answer(of, func() error {
		for _, b := range c.batches {
			if b.BaseOffset() >= from.Offset {
				batches = append(batches, b...)
			} else if b.LeaderEpoch() > from.LastEpoch {
				return request.ErrDiverged
			}
		}
		return nil
	})
	return batches, err
}

func (c *cluster) Sequence(ctx context.Context, req *sequencer.Request) (*sequencer.Response, error) {
	defer time.Sleep(latency)
	return c.sequencer.Serve(ctx, req), nil
}

func (c *cluster) DescribeGroups(context.Context, *kmsg.DescribeGroupsRequest) (*kmsg.DescribeGroupsResponse, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	members := make([]kmsg.DescribeGroupsResponseGroupMember, c.members)
	return &kmsg.DescribeGroupsResponse{Groups: []kmsg.DescribeGroupsResponseGroup{{Members: members}}}, nil
}

func (c *cluster) create(_ context.Context, r kmsg.Request, done func(kmsg.Response)) {
	req := r.(*kmsg.CreateTopicsRequest)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.requests++
	var result kmsg.CreateTopicsResponseTopic
	if c.image.Topic(testTopic) != nil {
		result.ErrorCode = kerr.TopicAlreadyExists.Code
	} else if !req.ValidateOnly {
		c.addTopic(testTopic)
	}
	done(&kmsg.CreateTopicsResponse{Topics: []kmsg.CreateTopicsResponseTopic{result}})
}

// broker is a Store together with the health problems that it has reported.
type broker struct {
	*Store
	t     *testing.T
	board health.Board
}

func (c *cluster) broker(id int32) *broker {
	b := &broker{t: c.t}
	member := &Member{
		NodeID: id, Topic: testTopic, ReplicationFactor: 1,
		Image: func() *metadata.Image {
			c.mu.Lock()
			defer c.mu.Unlock()
			if old := c.frozen[id]; old != nil {
				return old
			}
			return c.image
		},
		CleanupPolicy: func(string) ([]string, error) {
			c.mu.Lock()
			defer c.mu.Unlock()
			return []string{c.policy}, nil
		},
		Brokers: func(int32) Broker { return c }, Create: c.create, Allocate: c.allocate,
	}
	b.Store = New(Options{
		NodeID: id, Topic: testTopic, Group: "schema-registry", Cluster: member,
		AwaitMetadata: func(context.Context) error {
			c.locked(func() { delete(c.frozen, id) })
			return nil
		},
		Problems: &b.board, Logger: slog.New(slog.DiscardHandler),
	})
	c.t.Cleanup(b.Close)
	return b
}

func (b *broker) limited() context.Context {
	ctx, cancel := context.WithTimeout(b.t.Context(), 10*time.Second)
	b.t.Cleanup(cancel)
	return ctx
}

func (b *broker) current() *subjects.State {
	b.t.Helper()
	state, err := b.Current(b.limited())
	if err != nil {
		b.t.Fatal(err)
	}
	return state
}

// register registers a schema under the subject. The schema's id is the number of existing versions
// plus one.
func (b *broker) register(subject string) (id int, err error) {
	_, err = b.Write(b.limited(), func(s *subjects.State) (subjects.Decision, error) {
		id = s.Counts().Versions + 1
		return subjects.Decision{Records: []subjects.Record{schemaRecord(subject, id)}, OnlyNewID: true}, nil
	})
	return id, err
}

func (b *broker) mustRegister(subject string, want int) {
	b.t.Helper()
	if id, err := b.register(subject); err != nil || id != want {
		b.t.Fatalf("subject %s got the id %d and the error %v, want the id %d", subject, id, err, want)
	}
}

func tombstone(subject string) subjects.Record {
	return subjects.Record{Key: fmt.Appendf(nil, `{"keytype":"SCHEMA","subject":%q,"version":1,"magic":1}`, subject)}
}

func schemaRecord(subject string, id int) subjects.Record {
	r := tombstone(subject)
	text := fmt.Sprintf(`{"type":"fixed","name":%q,"size":1}`, subject)
	r.Value = fmt.Appendf(nil, `{"subject":%q,"version":1,"id":%d,"schema":%q,"deleted":false}`, subject, id, text)
	return r
}

func has(s *subjects.State, subject string, id int) bool {
	return s.Registered(subject, framing.Name{ID: int32(id)})
}
