package broker

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gregor/internal/auth/acl"
	"gregor/internal/auth/login"
	"gregor/internal/base/health"
	"gregor/internal/config"
	"gregor/internal/coordinator/txn"
	"gregor/internal/metadata"
	"gregor/internal/network/server"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logdirs"
	"gregor/internal/storage/replica"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// testBroker is a broker on a loopback listener without a controller. The test makes its metadata
// image.
type testBroker struct {
	t        testing.TB
	b        *Broker
	addr     string
	live     *config.Live
	manager  *replica.Manager
	logged   *kit.Buffer
	ctl      *testController
	txns     *txn.Service
	problems health.Board
	other    laggingBroker

	registration *metadata.RegisterBrokerRecord
	stoppedAt    atomic.Pointer[time.Time] // the broker's time, if the test has stopped its clock

	mu    sync.Mutex
	image *metadata.Image
}

const testNode = 1

// startBroker starts a broker with these properties in addition to the defaults.
func startBroker(t testing.TB, props map[string]string) *testBroker {
	t.Helper()
	return startNode(t, testNode, props, nil)
}

// startNode starts a broker with this node id. The options configure replication.
func startNode(t testing.TB, node int32, props map[string]string, replication func(*replica.Options)) *testBroker {
	t.Helper()
	all := map[string]string{
		"node.id": "1", "process.roles": "broker,controller", "listeners": "PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:1",
		"controller.listener.names": "CONTROLLER", "controller.quorum.voters": "1@127.0.0.1:1", "log.dirs": t.TempDir(),
	}
	for k, v := range props {
		all[k] = v
	}
	values, _, err := config.ParseBroker(all)
	if err != nil {
		t.Fatal(err)
	}
	tb := &testBroker{t: t, live: config.NewLive(values), logged: &kit.Buffer{}, ctl: &testController{next: 1000}}
	logger := slog.New(slog.NewTextHandler(tb.logged, nil))
	dirs, err := logdirs.Open(logdirs.Options{Paths: []string{t.TempDir()}, ClusterID: ident.NewUUID().String(), NodeID: node})
	if err != nil {
		t.Fatal(err)
	}
	options := replica.Options{
		NodeID: node, Dirs: dirs, Logger: logger,
		TopicConfig: func(_ string, overrides map[string]string) (replica.TopicConfig, error) {
			return testTopicConfig(overrides), nil
		},
	}
	options.OnLeader = func(topic string, p, epoch int32, part *replica.Partition) {
		if topic == ident.TransactionsTopic {
			tb.txns.Elected(p, epoch, CoordinatorLog(part))
		}
	}
	if replication != nil {
		replication(&options)
	}
	tb.manager = replica.NewManager(options)
	tb.image = metadata.NewImage("cluster")
	tb.txns = txn.NewService(txn.Options{
		Config:     txn.DefaultConfig,
		ProducerID: func(done func(int64, error)) { tb.b.NextProducerID(context.Background(), done) },
		Cluster:    oneBroker{tb},
	})
	t.Cleanup(tb.txns.Close)
	var authorizer *acl.Authorizer
	if values.HasAuthorizer() {
		authorizer = loaded(values.SuperUsers()...)
	}
	tb.b = New(Options{
		Authorizer:  authorizer,
		Logins:      login.NewTable(tb.live, nil, logger),
		Problems:    &tb.problems,
		OtherBroker: func(int32) kmsg.Requestor { return &tb.other },
		AskNodes:    func(done func([]health.Node)) { done([]health.Node{{ID: node, Problems: tb.problems.Found()}}) },
		NodeID:      node, ClusterID: "cluster", Config: tb.live, Controller: tb.ctl,
		Replicas: tb.manager, Txns: tb.txns, Logger: logger, Now: tb.now,
		Image: func() *metadata.Image {
			tb.mu.Lock()
			defer tb.mu.Unlock()
			return tb.image
		},
	})
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	tb.addr = l.Addr().String()
	served := make(chan error, 1)
	go func() { served <- tb.b.Serve("PLAINTEXT", l) }()
	tb.registration = &metadata.RegisterBrokerRecord{BrokerID: node, BrokerEpoch: 5, EndPoints: []metadata.RecordEndpoint{
		{Name: "PLAINTEXT", Host: "127.0.0.1", Port: uint16(l.Addr().(*net.TCPAddr).Port)},
	}, Features: []metadata.RecordFeature{
		{Name: "metadata.version", MinSupportedVersion: 7, MaxSupportedVersion: 25}, {Name: "group.version", MaxSupportedVersion: 1},
		{Name: "gregor.log.dirs.ignore.case", MaxSupportedVersion: 1},
	}} // the gregor.* feature is hidden from clients
	if replication == nil {
		tb.publish(tb.registration, &metadata.FeatureLevelRecord{Name: "metadata.version", FeatureLevel: 25})
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), kit.Patience)
		defer cancel()
		if err := tb.b.Close(ctx); err != nil {
			t.Error(err)
		}
		tb.manager.Close()
		if err := <-served; err != nil {
			t.Errorf("Serve: %v", err)
		}
		if err := dirs.Close(); err != nil {
			t.Error(err)
		}
	})
	return tb
}

// now is the broker's clock.
func (tb *testBroker) now() time.Time {
	if stopped := tb.stoppedAt.Load(); stopped != nil {
		return *stopped
	}
	return time.Now()
}

// advanceClock moves the broker's clock forward and stops it there.
func (tb *testBroker) advanceClock(d time.Duration) {
	tb.stoppedAt.Store(new(tb.now().Add(d)))
}

// publish applies metadata records and passes the new image to the replicas.
func (tb *testBroker) publish(records ...metadata.Record) {
	tb.t.Helper()
	tb.mu.Lock()
	d := metadata.NewDelta(tb.image)
	for _, r := range records {
		if err := d.Apply(r); err != nil {
			tb.mu.Unlock()
			tb.t.Fatal(err)
		}
	}
	image := d.Image(tb.image.Offset()+int64(len(records)), 1)
	tb.mu.Unlock()
	tb.manager.Publish(d, image)
	if tb.b != nil && tb.b.authorizer != nil {
		tb.b.authorizer.Publish(d, image)
	}
	tb.mu.Lock()
	tb.image = image
	tb.mu.Unlock()
}

// topicID returns the id that createTopic uses.
func topicID(name string) metadata.UUID {
	var id metadata.UUID
	copy(id[:], "id of "+name+"................")
	return id
}

// createTopic creates a topic whose leader is this broker.
func (tb *testBroker) createTopic(name string, partitions int, configs ...string) {
	tb.t.Helper()
	records := []metadata.Record{&metadata.TopicRecord{Name: name, TopicID: topicID(name)}}
	for i := 0; i+1 < len(configs); i += 2 {
		records = append(records, &metadata.ConfigRecord{
			ResourceType: int8(metadata.TopicConfig), ResourceName: name, Name: configs[i], Value: &configs[i+1],
		})
	}
	for i := range partitions {
		records = append(records, &metadata.PartitionRecord{
			TopicID: topicID(name), PartitionID: int32(i), Replicas: []int32{testNode},
			ISR: []int32{testNode}, Leader: testNode, LeaderEpoch: 3,
		})
	}
	tb.publish(records...)
}

// testTopicConfig supports the few topic settings that these tests use.
func testTopicConfig(overrides map[string]string) replica.TopicConfig {
	c := replica.TopicConfig{Log: log.DefaultConfig(), MinInSyncReplicas: 1}
	c.Log.LogAppendTime = overrides["message.timestamp.type"] == "LogAppendTime"
	if v, ok := overrides["min.insync.replicas"]; ok {
		fmt.Sscan(v, &c.MinInSyncReplicas)
	}
	if v, ok := overrides["max.message.bytes"]; ok {
		fmt.Sscan(v, &c.Log.MaxMessageBytes)
	}
	if v, ok := overrides["flush.messages"]; ok {
		fmt.Sscan(v, &c.Log.FlushMessages)
	}
	if v, ok := overrides["compression.type"]; ok {
		c.Log.CompressionType = v
	}
	if v, ok := overrides["cleanup.policy"]; ok {
		c.Log.CleanupCompact, c.Log.CleanupDelete = strings.Contains(v, "compact"), strings.Contains(v, "delete")
	}
	return c
}

// testController is a fake controller. It only allocates producer ids and acknowledges config
// changes.
type testController struct {
	mu   sync.Mutex
	next int64
	size int32
	fail int16
}

func (c *testController) Do(_ context.Context, _ Caller, req kmsg.Request, done func(kmsg.Response)) {
	if resp := acceptSettings(req); resp != nil {
		go done(resp)
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	r := req.(*kmsg.AllocateProducerIDsRequest).ResponseKind().(*kmsg.AllocateProducerIDsResponse)
	r.ProducerIDStart, r.ProducerIDLen, r.ErrorCode = c.next, max(c.size, 1), c.fail
	c.next += int64(r.ProducerIDLen)
	go done(r)
}

type client struct{ *kit.Conn }

func (tb *testBroker) dial() *client {
	tb.t.Helper()
	return &client{kit.Dial(tb.t, tb.addr)}
}

// connections returns the connections on which requests of an API were served.
func (tb *testBroker) connections(key kmsg.Key) <-chan *server.Conn {
	conns := make(chan *server.Conn, 10)
	api := tb.b.table.Find(int16(key))
	serve := api.Serve
	api.Serve = func(ctx context.Context, r *server.Request) {
		conn := r.Conn // r is reused after the answer
		serve(ctx, r)
		conns <- conn
	}
	return conns
}

// batch returns one record batch with these values.
func batch(values ...string) []byte {
	b := record.NewBuilder(record.BuilderOptions{})
	for i, v := range values {
		b.Append(int64(1000+i), nil, []byte(v))
	}
	return b.Build()
}

func produceRequest(version int16, topic string, partition int32, acks int16, records []byte) *kmsg.ProduceRequest {
	req := kmsg.NewPtrProduceRequest()
	req.Version, req.Acks, req.TimeoutMillis = version, acks, int32(kit.Patience.Milliseconds())
	t := kmsg.NewProduceRequestTopic()
	t.Topic, t.TopicID = topic, topicID(topic)
	p := kmsg.NewProduceRequestTopicPartition()
	p.Partition, p.Records = partition, records
	t.Partitions = append(t.Partitions, p)
	req.Topics = append(req.Topics, t)
	return req
}

func fetchRequest(version int16, topic string, offsets ...int64) *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.Version, req.MaxWaitMillis, req.MinBytes, req.MaxBytes, req.SessionEpoch = version, 0, 1, 1<<20, -1
	t := kmsg.NewFetchRequestTopic()
	t.Topic, t.TopicID = topic, topicID(topic)
	for i, o := range offsets {
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.FetchOffset, p.PartitionMaxBytes = int32(i), o, 1<<20
		t.Partitions = append(t.Partitions, p)
	}
	req.Topics = append(req.Topics, t)
	return req
}

// values returns the records of a fetched partition as "offset:value".
func values(t testing.TB, batches []byte) []string {
	t.Helper()
	var out []string
	for len(batches) > 0 {
		b, rest, err := record.Next(batches)
		if err != nil {
			t.Fatal(err)
		}
		for r, err := range b.Records() {
			if err != nil {
				t.Fatal(err)
			}
			out = append(out, fmt.Sprintf("%d:%s", r.Offset, r.Value))
		}
		batches = rest
	}
	return out
}
