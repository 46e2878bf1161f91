package feed

import (
	"context"
	"encoding/binary"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/base/health"
	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/record"
	"gregor/internal/protocol/request"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const testPartitions = 3

var (
	orders = tiered.Partition{Topic: "orders", TopicID: metadata.UUID{7}}
	// home is the partition of the remote log metadata topic that describes the segments of the
	// topic "orders".
	home = catalog.PartitionFor(orders, testPartitions)
)

func segment(i int, state tiered.State) tiered.Segment {
	first := int64(i) * 10
	s := tiered.Segment{Partition: orders, First: first, Last: first + 9, Epochs: []logfile.EpochStart{{Start: first}}, State: state}
	binary.BigEndian.PutUint64(s.ID[8:], uint64(i))
	return s
}

// cluster fakes the controller, and the brokers that lead the remote log metadata topic.
type cluster struct {
	t  testing.TB
	fs vfs.FS

	mu       sync.Mutex
	image    *metadata.Image
	logs     [testPartitions]topicLog
	changed  chan struct{}
	feeds    []*Feed
	requests map[kmsg.Key]int
	created  []kmsg.CreateTopicsRequestTopic
	refuse   *kerr.Error // error for CreateTopics, if set
	lose     int         // number of Produce responses to drop
	latency  time.Duration
	// Before throttledUntil, every Fetch is throttled and gets an empty response.
	throttledUntil time.Time
}

type topicLog struct {
	batches    []record.Batch
	start, end int64
	hidden     int64       // how far the high watermark lags the log end, as on a new leader
	fault      *kerr.Error // if set, every request for this log fails with it
}

func newCluster(t testing.TB) *cluster {
	c := &cluster{
		t: t, fs: vfstest.NewMem(time.Now), image: metadata.NewImage("c"), changed: make(chan struct{}), requests: map[kmsg.Key]int{},
	}
	c.must(c.fs.MkdirAll("/data"))
	return c
}

func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// broker is one broker's Feed, together with the health problems, log output and change
// notifications that the Feed produces.
type broker struct {
	*Feed
	board   health.Board
	logged  kit.Buffer
	changes chan tiered.Partition
}

// start starts a broker's Feed of remote log metadata, and waits until it is idle. All brokers
// share one disk.
func (c *cluster) start(id int32) *broker {
	b := &broker{changes: make(chan tiered.Partition, 1)}
	c.mu.Lock()
	b.Feed = New(Options{
		NodeID:            id,
		Image:             c.currentImage,
		Connect:           func() (Client, func()) { return func(id int32) kmsg.Requestor { return leader{c, id} }, func() {} },
		Create:            c.create,
		Partitions:        testPartitions,
		ReplicationFactor: 3,
		MinISR:            2,
		FS:                c.fs,
		Dirs:              func() []string { return []string{"/missing", "/data"} },
		Changed: func(p tiered.Partition) {
			select {
			case b.changes <- p:
			default:
			}
		},
		Problems: &b.board,
		Logger:   slog.New(slog.NewTextHandler(&b.logged, nil)),
	})
	c.feeds = append(c.feeds, b.Feed)
	c.mu.Unlock()
	c.t.Cleanup(b.Close)
	synctest.Wait()
	return b
}

// expect checks which remote segments of the topic "orders" the broker knows. Segment n starts at
// offset 10*n.
func (c *cluster) expect(b *broker, want ...int) {
	c.t.Helper()
	view, err := b.View(orders)
	c.must(err)
	var got []int
	for s := range view.All() {
		got = append(got, int(s.First/10))
	}
	if !slices.Equal(got, want) {
		c.t.Fatalf("the broker knows the segments %v, want %v", got, want)
	}
}

func (c *cluster) expectProblems(b *broker, want ...health.Kind) {
	c.t.Helper()
	var got []health.Kind
	for _, p := range b.board.Problems() {
		got = append(got, p.Kind)
	}
	if !slices.Equal(got, want) {
		c.t.Fatalf("the problems are %v, want %v", b.board.Problems(), want)
	}
}

func (c *cluster) currentImage() *metadata.Image {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.image
}

// change applies a change to the cluster, and waits until the feeds are idle.
func (c *cluster) change(do func()) {
	c.locked(do)
	synctest.Wait()
}

func (c *cluster) locked(do func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	do()
	close(c.changed)
	c.changed = make(chan struct{})
}

// publish, createTopic, elect and the methods of topicLog are called with the lock held.
func (c *cluster) publish(records ...metadata.Record) {
	delta := metadata.NewDelta(c.image)
	for _, r := range records {
		c.must(delta.Apply(r))
	}
	c.image = delta.Image(c.image.Offset()+1, 0)
	for _, f := range c.feeds {
		f.MetadataChanged()
	}
}

func (c *cluster) createTopic() {
	var records []metadata.Record
	if old := c.image.Topic(ident.RemoteLogTopic); old != nil {
		records = append(records, &metadata.RemoveTopicRecord{TopicID: old.ID})
	}
	id := ident.NewUUID()
	records = append(records, &metadata.TopicRecord{Name: ident.RemoteLogTopic, TopicID: id})
	for i := range int32(testPartitions) {
		p := metadata.Partition{Replicas: []int32{1, 2}, ISR: []int32{1, 2}, Leader: 1}
		records = append(records, p.Record(id, i))
		c.logs[i] = topicLog{}
	}
	c.publish(records...)
}

func (c *cluster) elect(broker int32) {
	id := c.image.Topic(ident.RemoteLogTopic).ID
	c.publish(&metadata.PartitionChangeRecord{TopicID: id, PartitionID: home, Leader: broker, LeaderRecoveryState: -1})
}

func (l *topicLog) append(b record.Batch) int64 {
	b = slices.Clone(b)
	b.SetBaseOffset(l.end)
	l.batches = append(l.batches, b)
	l.end = b.NextOffset()
	return b.BaseOffset()
}

func (l *topicLog) appendValues(values ...[]byte) {
	builder := record.NewBuilder(record.BuilderOptions{})
	for _, value := range values {
		builder.Append(0, nil, value)
	}
	l.append(builder.Build())
}

// add appends a CopyStarted record for each segment, as if another broker had begun to upload it.
func (l *topicLog) add(segments ...int) {
	for _, i := range segments {
		value, _ := catalog.EncodeAdd(segment(i, tiered.CopyStarted))
		l.appendValues(value)
	}
}

func (l *topicLog) truncate(batches int) {
	l.end = l.batches[batches].BaseOffset()
	l.batches = l.batches[:batches]
}

func (c *cluster) create(_ context.Context, r kmsg.Request, done func(kmsg.Response)) {
	req := r.(*kmsg.CreateTopicsRequest)
	var result kmsg.CreateTopicsResponseTopic
	c.locked(func() {
		c.created = append(c.created, req.Topics...)
		if c.refuse != nil {
			result.ErrorCode = c.refuse.Code
		} else if c.image.Topic(ident.RemoteLogTopic) == nil {
			c.createTopic()
		}
	})
	done(&kmsg.CreateTopicsResponse{Topics: []kmsg.CreateTopicsResponseTopic{result}})
}

// leader is a requestor that acts as one broker of the fake cluster.
type leader struct {
	*cluster
	id int32
}

func (l leader) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	l.mu.Lock()
	l.requests[kmsg.Key(req.Key())]++
	latency := l.latency
	throttle := time.Until(l.throttledUntil)
	l.mu.Unlock()
	if latency > 0 && !clock.Sleep(ctx, latency) {
		return nil, ctx.Err()
	}
	switch req := req.(type) {
	case *kmsg.ProduceRequest:
		return l.produce(req.Topics[0].Partitions[0])
	case *kmsg.ListOffsetsRequest:
		return l.listOffsets(req.Topics[0]), nil
	}
	if throttle > 0 {
		return &kmsg.FetchResponse{ThrottleMillis: int32(throttle.Milliseconds())}, nil
	}
	fetch := req.(*kmsg.FetchRequest)
	timeout := time.After(time.Duration(fetch.MaxWaitMillis) * time.Millisecond)
	for {
		resp, changed := l.read(fetch.Topics[0])
		if changed == nil {
			return resp, nil
		}
		select {
		case <-changed:
		case <-timeout:
			return resp, nil
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

func (l leader) refusal(partition, epoch int32) int16 {
	p := l.image.Partition(ident.RemoteLogTopic, partition)
	switch {
	case p.Leader != l.id || epoch >= 0 && epoch != p.LeaderEpoch:
		return kerr.NotLeaderForPartition.Code
	case l.logs[partition].fault != nil:
		return l.logs[partition].fault.Code
	}
	return 0
}

func (l leader) produce(in kmsg.ProduceRequestTopicPartition) (resp kmsg.Response, err error) {
	var out kmsg.ProduceResponseTopicPartition
	l.locked(func() {
		out.ErrorCode = l.refusal(in.Partition, -1)
		if out.ErrorCode == 0 {
			out.BaseOffset = l.logs[in.Partition].append(in.Records)
		}
		if l.lose > 0 {
			l.lose--
			err = errors.New("the connection was reset")
		}
	})
	return &kmsg.ProduceResponse{Topics: []kmsg.ProduceResponseTopic{{Partitions: []kmsg.ProduceResponseTopicPartition{out}}}}, err
}

func (l leader) listOffsets(topic kmsg.ListOffsetsRequestTopic) kmsg.Response {
	l.mu.Lock()
	defer l.mu.Unlock()
	var answers []kmsg.ListOffsetsResponseTopicPartition
	for _, in := range topic.Partitions {
		records := &l.logs[in.Partition]
		out := kmsg.ListOffsetsResponseTopicPartition{
			Partition: in.Partition, ErrorCode: l.refusal(in.Partition, in.CurrentLeaderEpoch), Offset: records.end,
		}
		if in.Timestamp == request.Earliest {
			out.Offset = records.start
		} else if records.hidden > 0 {
			out.ErrorCode = kerr.OffsetNotAvailable.Code
		}
		answers = append(answers, out)
	}
	return &kmsg.ListOffsetsResponse{Topics: []kmsg.ListOffsetsResponseTopic{{Topic: topic.Topic, Partitions: answers}}}
}

// read answers a Fetch, or returns a channel to wait on if there are no records yet. Like Apache
// Kafka, it truncates the last batch at the size limit.
func (l leader) read(topic kmsg.FetchRequestTopic) (kmsg.Response, <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	changed := l.changed
	var answers []kmsg.FetchResponseTopicPartition
	for _, in := range topic.Partitions {
		records := &l.logs[in.Partition]
		out := kmsg.NewFetchResponseTopicPartition()
		out.Partition = in.Partition
		out.ErrorCode = l.refusal(in.Partition, in.CurrentLeaderEpoch)
		if topic.TopicID != l.image.Topic(ident.RemoteLogTopic).ID {
			out.ErrorCode = kerr.UnknownTopicID.Code
		}
		if out.ErrorCode == 0 && (in.FetchOffset < records.start || in.FetchOffset > records.end) {
			out.ErrorCode = kerr.OffsetOutOfRange.Code
		}
		limit := int(in.PartitionMaxBytes)
		for _, b := range records.batches {
			if out.ErrorCode == 0 && b.NextOffset() > in.FetchOffset && b.NextOffset() <= records.end-records.hidden {
				out.RecordBatches = append(out.RecordBatches, b[:min(len(b), limit-len(out.RecordBatches))]...)
			}
		}
		if out.ErrorCode != 0 || len(out.RecordBatches) > 0 {
			changed = nil
		}
		answers = append(answers, out)
	}
	return &kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{{Partitions: answers}}}, changed
}
