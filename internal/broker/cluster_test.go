package broker

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"gregor/internal/broker/fetch"
	"gregor/internal/coordinator/group"
	"gregor/internal/metadata"
	"gregor/internal/network/peer"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/replica"
	"gregor/internal/storage/replica/fetcher"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// testCluster is several brokers that replicate over loopback connections, and a simple controller.
type testCluster struct {
	t       testing.TB
	brokers []*testBroker // broker N is at index N-1

	mu    sync.Mutex
	truth *metadata.Image
}

func startCluster(t testing.TB, n int, lag time.Duration) *testCluster {
	t.Helper()
	c := &testCluster{t: t, truth: metadata.NewImage("cluster")}
	var all []metadata.Record
	for i := range n {
		groups := group.NewService(group.Options{Config: func() group.Config {
			return group.Config{
				MaxSessionTimeoutMs: 1_800_000, MinSessionTimeoutMs: 6_000, MaxSize: 1000, OffsetMetadataMaxBytes: 4096,
				OffsetsRetentionMs: 1 << 40, OffsetsRetentionCheckMs: 600_000, OffsetsTopicPartitions: 1,
				OffsetsTopicMaxBatchSize: 1 << 20, CommitTimeoutMs: 60_000,
			}
		}})
		t.Cleanup(groups.Close)
		groups.SetPartitions(1)
		tb := startNode(t, int32(i+1), nil, func(o *replica.Options) {
			o.OnLeader = func(topic string, p, epoch int32, part *replica.Partition) {
				if topic == ident.OffsetsTopic {
					groups.Elected(p, epoch, CoordinatorLog(part))
				}
			}
			o.OnResign = func(topic string, p, epoch int32) {
				if topic == ident.OffsetsTopic {
					groups.Resigned(p, epoch)
				}
			}
			o.Alter = c.alter
			o.BrokerEpoch = func() int64 { return 5 }
			o.LagTime = func() time.Duration { return lag }
			o.Connect = c.connect
		})
		tb.b.groups = groups
		c.brokers = append(c.brokers, tb)
		all = append(all, tb.registration)
	}
	all = append(all, &metadata.FeatureLevelRecord{Name: "metadata.version", FeatureLevel: 25})
	c.publish(all...)
	return c
}

func (c *testCluster) connect(ctx context.Context, broker int32) (fetcher.Conn, error) {
	conn, err := peer.Dial(ctx, peer.Options{Addr: c.brokers[broker-1].addr, ClientID: "follower"})
	if err != nil {
		return nil, err
	}
	return fetcher.NewPeerConn(conn), nil
}

// publish passes metadata to all brokers.
func (c *testCluster) publish(records ...metadata.Record) {
	c.t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.apply(records...)
}

func (c *testCluster) apply(records ...metadata.Record) {
	d := metadata.NewDelta(c.truth)
	for _, r := range records {
		if err := d.Apply(r); err != nil {
			c.t.Error(err)
		}
	}
	c.truth = d.Image(c.truth.Offset()+int64(len(records)), 1)
	for _, tb := range c.brokers {
		tb.publish(records...)
	}
}

func (c *testCluster) alter(_ context.Context, req *kmsg.AlterPartitionRequest, done func(*kmsg.AlterPartitionResponse, error)) {
	go func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		resp := req.ResponseKind().(*kmsg.AlterPartitionResponse)
		for _, t := range req.Topics {
			rt := kmsg.NewAlterPartitionResponseTopic()
			rt.TopidID = t.TopicID
			for _, in := range t.Partitions {
				out := kmsg.NewAlterPartitionResponseTopicPartition()
				out.Partition = in.Partition
				p := c.truth.TopicByID(t.TopicID).Partitions[in.Partition]
				if in.PartitionEpoch != p.PartitionEpoch || p.Leader != req.BrokerID {
					out.ErrorCode = kerr.InvalidUpdateVersion.Code
				} else {
					r := metadata.NewPartitionChangeRecord()
					r.TopicID, r.PartitionID = t.TopicID, in.Partition
					for _, m := range in.NewEpochISR {
						r.ISR = append(r.ISR, m.BrokerID)
					}
					c.apply(r)
					p = p.Merge(r)
					out.LeaderID, out.LeaderEpoch, out.PartitionEpoch, out.ISR = p.Leader, p.LeaderEpoch, p.PartitionEpoch, p.ISR
				}
				rt.Partitions = append(rt.Partitions, out)
			}
			resp.Topics = append(resp.Topics, rt)
		}
		done(resp, nil)
	}()
}

func (c *testCluster) createTopic(name string, partitions int, replicas ...int32) {
	c.t.Helper()
	records := []metadata.Record{&metadata.TopicRecord{Name: name, TopicID: topicID(name)}}
	for i := range partitions {
		records = append(records, &metadata.PartitionRecord{
			TopicID: topicID(name), PartitionID: int32(i), Replicas: replicas, ISR: replicas, Leader: replicas[0], LeaderEpoch: 3,
		})
	}
	c.publish(records...)
}

func (c *testCluster) lead(topic string, leader int32, isr ...int32) {
	c.t.Helper()
	r := metadata.NewPartitionChangeRecord()
	r.TopicID, r.PartitionID, r.Leader, r.ISR = topicID(topic), 0, leader, isr
	c.publish(r)
}

// Records that are produced with acks=all must reach all three replicas. After a leader change, the
// new leader must continue at the next offset.
func TestReplicationOverConnections(t *testing.T) {
	c := startCluster(t, 3, 30*time.Second)
	c.createTopic("t", 1, 1, 2, 3)
	client := c.brokers[0].dial()
	for i := range 50 {
		if got := client.produce(13, "t", 0, -1, batch(fmt.Sprint(i))); got.ErrorCode != 0 || got.BaseOffset != int64(i) {
			t.Fatalf("%+v", got)
		}
	}
	c.lead("t", 2)
	began := time.Now()
	client = c.brokers[1].dial()
	if got := client.produce(13, "t", 0, -1, batch("50")); got.ErrorCode != 0 || got.BaseOffset != 50 {
		t.Fatalf("%+v", got)
	}
	t.Logf("from the new leader to its first acknowledgement: %s", time.Since(began))
	for _, tb := range c.brokers {
		p, err := tb.manager.Partition("t", 0)
		if err != nil {
			t.Fatal(err)
		}
		kit.Until(t, "the replica has the high watermark", func() bool { return p.Log().HighWatermark() == 51 })
	}
}

// DescribeProducers must work on a follower as well as on the leader.
func TestDescribeProducersOfFollower(t *testing.T) {
	c := startCluster(t, 2, 30*time.Second)
	c.createTopic("t", 1, 1, 2)
	b := record.NewBuilder(record.BuilderOptions{Producer: &record.Producer{ID: 7, Epoch: 1}})
	b.Append(1, nil, []byte("a"))
	if got := c.brokers[0].dial().produce(9, "t", 0, -1, b.Build()); got.ErrorCode != 0 {
		t.Fatalf("%+v", got)
	}
	req := kmsg.NewPtrDescribeProducersRequest()
	req.Topics = []kmsg.DescribeProducersRequestTopic{{Topic: "t", Partitions: []int32{0}}}
	for i, tb := range c.brokers {
		got := kit.Do[*kmsg.DescribeProducersResponse](tb.dial().Conn, req).Topics[0].Partitions[0]
		if got.ErrorCode != 0 || len(got.ActiveProducers) != 1 || got.ActiveProducers[0].ProducerID != 7 {
			t.Errorf("broker %d: %+v", i+1, got)
		}
	}
}

// A follower that stops fetching is removed from the ISR, so that a waiting acks=all request
// completes. The healthy follower must end up in the ISR.
func TestAStoppedFollowerLeavesTheISR(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, 2*time.Second)
	c.createTopic("t", 1, 1, 2, 3)
	client := c.brokers[0].dial()
	if got := client.produce(13, "t", 0, -1, batch("a")); got.ErrorCode != 0 {
		t.Fatalf("%+v", got)
	}
	isr := func() []int32 {
		c.mu.Lock()
		defer c.mu.Unlock()
		return slices.Sorted(slices.Values(c.truth.Topic("t").Partitions[0].ISR))
	}
	c.brokers[2].manager.Close() // broker 3 stops fetching
	if got := client.produce(13, "t", 0, -1, batch("b")); got.ErrorCode != 0 {
		t.Fatalf("%+v", got)
	}
	got := isr()
	if slices.Contains(got, 3) {
		t.Fatalf("the record was acknowledged with the ISR %v, want one without broker 3", got)
	}
	if kit.Soak() && !slices.Contains(got, 2) {
		t.Fatalf("the ISR is %v, but on an idle machine the healthy broker 2 must stay in it", got)
	}
	// On a busy machine, the healthy broker 2 may also have dropped out of the ISR for a moment.
	kit.Eventually(t, func() error {
		if got := isr(); !slices.Equal(got, []int32{1, 2}) {
			return fmt.Errorf("ISR %v, want [1 2]", got)
		}
		return nil
	})
}

// followerFetch returns a fetch request of broker 2 within a session.
func followerFetch(id, epoch int32, waitMs int32, topic string, offsets map[int32]int64) *kmsg.FetchRequest {
	req := sessionFetch(17, id, epoch, topic, offsets)
	req.ReplicaState.ID, req.ReplicaState.Epoch = 2, 5
	req.MaxWaitMillis, req.MinBytes = waitMs, 1
	for i := range req.Topics {
		for j := range req.Topics[i].Partitions {
			req.Topics[i].Partitions[j].CurrentLeaderEpoch = 3
		}
	}
	return req
}

// In a follower's fetch session, responses contain only the partitions that have changed, and
// requests need not repeat idle partitions. A new request ends the long poll of the previous one.
func TestFollowerSessionReturnsOnlyChanges(t *testing.T) {
	tb := startBroker(t, nil)
	records := []metadata.Record{&metadata.TopicRecord{Name: "t", TopicID: topicID("t")},
		&metadata.RegisterBrokerRecord{BrokerID: 2, BrokerEpoch: 5}}
	for i := range int32(5) {
		records = append(records, &metadata.PartitionRecord{
			TopicID: topicID("t"), PartitionID: i, Replicas: []int32{1, 2}, ISR: []int32{1, 2}, Leader: 1, LeaderEpoch: 3,
		})
	}
	tb.publish(records...)
	c, producer := tb.dial(), tb.dial()
	resp := kit.Do[*kmsg.FetchResponse](c.Conn, followerFetch(0, 0, 60_000, "t", map[int32]int64{0: 0, 1: 0, 2: 0}))
	id := resp.SessionID
	if id == 0 {
		t.Fatal("the first response created no session, or waited")
	}
	want := func(what, want string, resp *kmsg.FetchResponse) {
		t.Helper()
		if got := contents(t, resp); got != want {
			t.Fatalf("%s: %q, want %q", what, got, want)
		}
	}
	// New records complete a waiting fetch. The next fetch does not return them again.
	c.Send(followerFetch(id, 1, 60_000, "t", nil))
	tb.waitParked(id)
	producer.produce(13, "t", 1, 1, batch("a"))
	want("records come", "1: 1 records", c.fetched(0))
	want("they are not given twice", "", kit.Do[*kmsg.FetchResponse](c.Conn, followerFetch(id, 2, 0, "t", nil)))
	p, _ := tb.manager.Partition("t", 1)
	if hw := p.Log().HighWatermark(); hw != 0 {
		t.Fatalf("high watermark %d before the follower confirmed the records", hw)
	}
	// The follower's new fetch offset advances the high watermark. So the response includes the
	// partition, although it has no records.
	want("the position", "1: 0 records", kit.Do[*kmsg.FetchResponse](c.Conn, followerFetch(id, 3, 1, "t", map[int32]int64{1: 1})))
	if hw := p.Log().HighWatermark(); hw != 1 {
		t.Fatalf("high watermark %d", hw)
	}
	// A follower that could not use a response lists the partition again in its next request. The
	// leader must then resend the records.
	want("asked again", "1: 1 records", kit.Do[*kmsg.FetchResponse](c.Conn, followerFetch(id, 4, 0, "t", map[int32]int64{1: 0})))
	kit.Do[*kmsg.FetchResponse](c.Conn, followerFetch(id, 5, 0, "t", map[int32]int64{1: 1}))
	// A second request ends the long poll of the first one, which gets an empty response.
	producer.produce(13, "t", 3, 1, batch("b"))
	c.Send(followerFetch(id, 6, 60_000, "t", nil))
	tb.waitParked(id)
	c.Send(followerFetch(id, 7, 60_000, "t", map[int32]int64{3: 0}))
	want("the first", "", c.fetched(1))
	want("the second", "3: 1 records", c.fetched(0))
	// A leader change ends the long poll.
	c.Send(followerFetch(id, 8, 60_000, "t", nil))
	tb.waitParked(id)
	tb.publish(&metadata.PartitionChangeRecord{TopicID: topicID("t"), PartitionID: 2, Leader: 2, LeaderRecoveryState: -1})
	want("another leader", "2: FENCED_LEADER_EPOCH", c.fetched(0))
	// As in Kafka, the error is repeated until the follower takes the partition out of its session.
	want("the error again", "2: FENCED_LEADER_EPOCH", kit.Do[*kmsg.FetchResponse](c.Conn, followerFetch(id, 9, 0, "t", nil)))
	forget := followerFetch(id, 10, 60_000, "t", nil)
	forget.ForgottenTopics = []kmsg.FetchRequestForgottenTopic{{TopicID: topicID("t"), Partitions: []int32{2}}}
	c.Send(forget)
	tb.waitParked(id)
	// The end of the connection closes the session and removes its waiters from the partitions.
	c.Net.Close()
	kit.Until(t, "the session ends", func() bool { return len(tb.b.fetches.Sessions()) == 0 })
	kit.Until(t, "the partitions have no waiters", func() bool { return p.Waiters() == 0 })
}

// fetched reads a Fetch response. The argument selects the request: 0 is the one sent last, and 1
// is the previous one.
func (c *client) fetched(before int32) *kmsg.FetchResponse {
	c.T.Helper()
	return c.Receive(followerFetch(0, 0, 0, "t", nil), c.Corr-before).(*kmsg.FetchResponse)
}

// waitParked blocks until the fetch session with the given id has a request waiting for data.
func (tb *testBroker) waitParked(id int32) {
	tb.t.Helper()
	kit.Until(tb.t, "the long poll waits", func() bool {
		return slices.ContainsFunc(tb.b.fetches.Sessions(), func(s fetch.SessionState) bool { return s.ID == id && s.Waiting })
	})
}

// A leader must refuse a follower's fetch if that broker has no replica of the partition, or if its
// broker epoch is stale.
func TestUnknownAndStaleFollowersAreRefused(t *testing.T) {
	tb := startLeader(t)
	c := tb.dial()
	for _, tc := range []struct {
		what  string
		id    int32
		epoch int64
		want  string
	}{
		{"the follower", 2, 5, "0: 0 records"},
		{"without a broker epoch", 2, -1, "0: 0 records"},
		{"an older process", 2, 4, "0: NOT_LEADER_FOR_PARTITION"},
		{"a process whose registration has not come yet", 2, 9, "0: 0 records"},
		{"then the one before it is old", 2, 5, "0: NOT_LEADER_FOR_PARTITION"},
		{"a broker that is not assigned", 3, 5, "0: UNKNOWN_LEADER_EPOCH"},
	} {
		req := followerFetch(0, -1, 0, "t", map[int32]int64{0: 0})
		req.ReplicaState.ID, req.ReplicaState.Epoch = tc.id, tc.epoch
		if got := contents(t, kit.Do[*kmsg.FetchResponse](c.Conn, req)); got != tc.want {
			t.Errorf("%s: %s, want %s", tc.what, got, tc.want)
		}
	}
}

// For an acks=all request, the commit of its records races with its timeout and with the closing of
// its connection. Whichever comes first must complete the request, exactly once.
func TestCommitAndTimeoutRace(t *testing.T) {
	c := startCluster(t, 2, 30*time.Second)
	c.createTopic("t", 1, 1, 2)
	last := int64(-1)
	committed, expired := 0, 0
	for round := 0; round < kit.Size(30, 300) || round < 3000 && (committed == 0 || expired == 0); round++ {
		client := c.brokers[0].dial()
		for range 4 {
			first, reqs := client.Corr+1, []kmsg.Request{}
			for i := range 8 {
				req := produceRequest(12, "t", 0, -1, batch("x"))
				req.TimeoutMillis = int32(i % 3)
				reqs = append(reqs, req)
			}
			client.Send(reqs...)
			for i, req := range reqs {
				switch got := client.Receive(req, first+int32(i)).(*kmsg.ProduceResponse).Topics[0].Partitions[0]; {
				case got.ErrorCode == kerr.RequestTimedOut.Code && got.BaseOffset == -1:
					expired++
				case got.ErrorCode == 0 && got.BaseOffset > last:
					committed, last = committed+1, got.BaseOffset
				default:
					t.Fatalf("after offset %d: %+v", last, got)
				}
			}
		}
		client.Send(produceRequest(12, "t", 0, -1, batch("x")), produceRequest(12, "t", 0, -1, batch("x")))
		client.Net.Close()
	}
	if committed == 0 || expired == 0 {
		t.Errorf("%d were committed in time, %d timed out: the test needs both", committed, expired)
	}
	got := c.brokers[0].dial().produce(12, "t", 0, -1, batch("x"))
	if got.ErrorCode != 0 || got.BaseOffset <= last {
		t.Errorf("afterwards: %+v", got)
	}
}

// BenchmarkFollowerRound measures the replication of a record and its acknowledgement, while other
// partitions are idle.
func BenchmarkFollowerRound(b *testing.B) {
	for _, partitions := range []int{1, 100, 1000} {
		b.Run(fmt.Sprint(partitions), func(b *testing.B) {
			c := startCluster(b, 2, 30*time.Second)
			c.createTopic("t", partitions, 1, 2)
			client := c.brokers[0].dial()
			client.produce(13, "t", 0, -1, batch("first"))
			records := batch("x")
			b.ReportAllocs()
			for b.Loop() {
				if got := client.produce(13, "t", 0, -1, records); got.ErrorCode != 0 {
					b.Fatalf("%+v", got)
				}
			}
		})
	}
}

// With flush.messages=1, a follower flushes many partitions in parallel. It must confirm records
// only after they are on disk.
func TestFollowerFlushesManyPartitions(t *testing.T) {
	c := startCluster(t, 2, 30*time.Second)
	value := "1"
	c.publish(&metadata.ConfigRecord{ResourceType: int8(metadata.TopicConfig), ResourceName: "t", Name: "flush.messages", Value: &value})
	const partitions = 40
	c.createTopic("t", partitions, 1, 2)
	client := c.brokers[0].dial()
	for round := range 5 {
		req := produceRequest(13, "t", 0, -1, batch(fmt.Sprint(round)))
		one := req.Topics[0].Partitions[0]
		for i := int32(1); i < partitions; i++ {
			p := one
			p.Partition, p.Records = i, batch(fmt.Sprint(round))
			req.Topics[0].Partitions = append(req.Topics[0].Partitions, p)
		}
		for _, p := range kit.Do[*kmsg.ProduceResponse](client.Conn, req).Topics[0].Partitions {
			if p.ErrorCode != 0 || p.BaseOffset != int64(round) {
				t.Fatalf("%+v", p)
			}
		}
	}
	for i := range int32(partitions) {
		p, err := c.brokers[1].manager.Partition("t", i)
		if err != nil {
			t.Fatal(err)
		}
		if end, point := p.Log().EndOffset(), p.Log().RecoveryPoint(); end != 5 || point != 5 {
			t.Fatalf("partition %d of the follower ends at %d and is on disk up to %d", i, end, point)
		}
	}
}

// When a partition of __consumer_offsets gets a new leader, that broker becomes the group
// coordinator. It must return the offsets that were committed to the previous coordinator.
func TestCoordinatorMoves(t *testing.T) {
	c := startCluster(t, 3, 30*time.Second)
	c.createTopic("t", 1, 1, 2, 3)
	c.createTopic(ident.OffsetsTopic, 1, 1, 2, 3)
	clients := []*client{c.brokers[0].dial(), c.brokers[1].dial(), c.brokers[2].dial()}
	commit := func(c *client, offset int64) int16 {
		req := kmsg.NewPtrOffsetCommitRequest()
		req.Version, req.Group, req.Generation = 8, "g", -1
		topic := kmsg.NewOffsetCommitRequestTopic()
		topic.Topic = "t"
		p := kmsg.NewOffsetCommitRequestTopicPartition()
		p.Offset = offset
		topic.Partitions = append(topic.Partitions, p)
		req.Topics = append(req.Topics, topic)
		return kit.Do[*kmsg.OffsetCommitResponse](c.Conn, req).Topics[0].Partitions[0].ErrorCode
	}
	committed := func(c *client) (offset int64, code int16) {
		req := kmsg.NewPtrOffsetFetchRequest()
		req.Version, req.Group = 7, "g"
		topic := kmsg.NewOffsetFetchRequestTopic()
		topic.Topic, topic.Partitions = "t", []int32{0}
		req.Topics = append(req.Topics, topic)
		resp := kit.Do[*kmsg.OffsetFetchResponse](c.Conn, req)
		if resp.ErrorCode != 0 {
			return -1, resp.ErrorCode
		}
		return resp.Topics[0].Partitions[0].Offset, 0
	}
	settled := func(code int16) bool { // false while the coordinator is still loading
		return code != kerr.CoordinatorLoadInProgress.Code
	}
	for round, leader := range []int32{1, 2, 3, 1, 2} {
		if round > 0 {
			c.lead(ident.OffsetsTopic, leader)
		}
		for i, client := range clients {
			req := kmsg.NewPtrFindCoordinatorRequest()
			req.Version, req.CoordinatorKey = 3, "g"
			if resp := kit.Do[*kmsg.FindCoordinatorResponse](client.Conn, req); resp.ErrorCode != 0 || resp.NodeID != leader {
				t.Fatalf("broker %d says that the coordinator is %d, error %d; want %d", i+1, resp.NodeID, resp.ErrorCode, leader)
			}
			if int32(i+1) != leader {
				if code := commit(client, 99); code != kerr.NotCoordinator.Code {
					t.Fatalf("broker %d accepts a commit: error %d", i+1, code)
				}
			}
		}
		at := clients[leader-1]
		var code int16
		if round > 0 {
			var offset int64
			kit.Until(t, "the coordinator is loaded", func() bool { offset, code = committed(at); return settled(code) })
			if code != 0 || offset != int64(round-1) {
				t.Fatalf("broker %d says offset %d, error %d; %d was committed", leader, offset, code, round-1)
			}
		}
		kit.Until(t, "the coordinator is loaded", func() bool { code = commit(at, int64(round)); return settled(code) })
		if code != 0 {
			t.Fatalf("commit: error %d", code)
		}
	}
}
