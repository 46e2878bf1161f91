package console

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/test/kit"
)

// keepProducing writes to all partitions of a topic until the test ends.
func keepProducing(t *testing.T, addr, topic string, every time.Duration) {
	c := kit.Client(t, addr, kgo.RecordPartitioner(kgo.RoundRobinPartitioner()), kgo.MetadataMinAge(100*time.Millisecond))
	keepDoing(t, every, func(i int) {
		c.Produce(t.Context(), &kgo.Record{
			Topic: topic, Key: fmt.Append(nil, "customer-", i*7%90),
			Value:   fmt.Appendf(nil, `{"order": %d, "cents": %d}`, 1000+i, 199+i*731%9000),
			Headers: []kgo.RecordHeader{{Key: "source", Value: []byte("shop")}},
		}, nil)
	})
}

// keepDoing calls do with 0, 1, 2 and so on until the test ends.
func keepDoing(t *testing.T, every time.Duration, do func(int)) {
	var wg sync.WaitGroup
	t.Cleanup(wg.Wait)
	wg.Go(func() {
		for i, tick := 0, time.Tick(every); t.Context().Err() == nil; i++ {
			do(i)
			select {
			case <-tick:
			case <-t.Context().Done():
			}
		}
	})
}

// keepConsuming starts a consumer in a classic group. It polls until the test ends or the returned
// client is closed.
func keepConsuming(t *testing.T, addr, group, clientID, topic string) *kgo.Client {
	c := kit.Client(t, addr, kgo.ConsumerGroup(group), kgo.ClientID(clientID),
		kgo.ConsumeTopics(topic), kgo.Balancers(kgo.RoundRobinBalancer()),
		kgo.HeartbeatInterval(300*time.Millisecond), kgo.AutoCommitInterval(500*time.Millisecond), kgo.GreedyAutoCommit(),
		kgo.FetchMaxWait(200*time.Millisecond), kgo.MetadataMinAge(100*time.Millisecond))
	var wg sync.WaitGroup
	t.Cleanup(wg.Wait)
	wg.Go(func() {
		for t.Context().Err() == nil && !c.PollFetches(t.Context()).IsClientClosed() {
		}
	})
	return c
}

// join adds a member to a group on a single-broker cluster. The kind argument, such as "classic" or
// "share", is both the group's type and its name. Except for a classic group, join waits until the
// member is assigned a partition.
func join(t *testing.T, addr, kind, topic string) (leave func()) {
	c, topics := kit.Client(t, addr, kgo.ClientID(kind+"-client")), []string{topic}
	if kind == "classic" {
		return keepConsuming(t, addr, kind, kind+"-client", topic).Close
	}
	const member = "bWVtYmVyLW1lbWJlci0xMg"
	heartbeat := func(epoch int32) (next int32, assigned bool, code int16) {
		ctx, coordinator := kit.Context(t), c.Broker(1)
		switch kind {
		case "consumer":
			resp, err := (&kmsg.ConsumerGroupHeartbeatRequest{Group: kind,
				MemberID: member, MemberEpoch: epoch, RebalanceTimeoutMillis: 60000,
				SubscribedTopicNames: topics, Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{}}).RequestWith(ctx, coordinator)
			kit.Must(t, err)
			return resp.MemberEpoch, resp.Assignment != nil && len(resp.Assignment.Topics) > 0, resp.ErrorCode
		case "share":
			resp, err := (&kmsg.ShareGroupHeartbeatRequest{GroupID: kind, MemberID: member,
				MemberEpoch: epoch, SubscribedTopicNames: topics}).RequestWith(ctx, coordinator)
			kit.Must(t, err)
			return resp.MemberEpoch, resp.Assignment != nil && len(resp.Assignment.TopicPartitions) > 0, resp.ErrorCode
		}
		req := kmsg.StreamsGroupHeartbeatRequest{
			Group: kind, MemberID: member, MemberEpoch: epoch, RebalanceTimeoutMillis: 60000, ProcessID: new("process"),
		}
		if epoch == 0 {
			req.ActiveTasks, req.StandbyTasks, req.WarmupTasks = []kmsg.TaskIDs{}, []kmsg.TaskIDs{}, []kmsg.TaskIDs{}
			req.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{
				Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{SubtopologyID: "0", SourceTopics: topics}},
			}
		}
		resp, err := req.RequestWith(ctx, coordinator)
		kit.Must(t, err)
		return resp.MemberEpoch, len(resp.ActiveTasks) > 0, resp.ErrorCode
	}
	var epoch int32
	kit.Eventually(t, func() error {
		next, assigned, code := heartbeat(epoch)
		epoch = max(0, next)
		if !assigned {
			return fmt.Errorf("the %s member has no partition: %v", kind, kerr.ErrorForCode(code))
		}
		return nil
	})
	return func() { heartbeat(-1) }
}
