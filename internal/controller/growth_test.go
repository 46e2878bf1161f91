package controller

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/config"
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// grownCluster returns a benchmark cluster with n extra brokers and a topic with n partitions.
func grownCluster(t *testing.T, n int32) *benchCluster {
	c := newBenchCluster(t, 20)
	large := metadata.UUID{1}
	records := []metadata.Record{&metadata.TopicRecord{Name: "large", TopicID: large}}
	for i := range n {
		records = append(records, &metadata.RegisterBrokerRecord{BrokerID: 10 + i},
			&metadata.PartitionRecord{TopicID: large, PartitionID: i, Replicas: []int32{1}, ISR: []int32{1}, Leader: 1})
	}
	c.put(records...)
	return c
}

func TestDecisionsAllocateNoMoreInALargerCluster(t *testing.T) {
	small, large := grownCluster(t, 10), grownCluster(t, 1000)
	for _, req := range []kmsg.Request{
		createRequest("new.topic"),
		&kmsg.CreatePartitionsRequest{Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: "topic-000001", Count: 11}}},
		&kmsg.DeleteTopicsRequest{TopicNames: []string{"topic-000001"}},
		&kmsg.ElectLeadersRequest{},
		&kmsg.ListPartitionReassignmentsRequest{},
		&kmsg.BrokerHeartbeatRequest{BrokerID: 1},
		&kmsg.BrokerHeartbeatRequest{BrokerID: 4, WantFence: true},
	} {
		count := func(c *benchCluster) float64 {
			return testing.AllocsPerRun(10, func() { c.m.request(c.e, Caller{}, req) })
		}
		// Allow a few extra allocations, because sync.Pool drops items under the race detector.
		const pooled = 4
		if got, want := count(large), count(small)+pooled; got > want {
			t.Errorf("%s takes %.0f allocations in the large cluster, want at most %.0f", kmsg.NameForKey(req.Key()), got, want)
		}
	}
}

func TestEachTopicOfARequestHasItsOwnSettings(t *testing.T) {
	c := newBenchCluster(t, 0)
	req := &kmsg.CreateTopicsRequest{Version: 7}
	for i, value := range []string{"1", "1", "x", "x", "2"} {
		topic := createRequest(fmt.Sprint("t", i)).Topics[0]
		topic.Configs = []kmsg.CreateTopicsRequestTopicConfig{{Name: "retention.ms", Value: &value}}
		req.Topics = append(req.Topics, topic)
	}
	got := ""
	for _, topic := range c.m.request(c.e, Caller{}, req).reply.(*kmsg.CreateTopicsResponse).Topics {
		for _, setting := range topic.Configs {
			if setting.Name == "retention.ms" {
				got += topic.Topic + "=" + *setting.Value + " "
			}
		}
	}
	if want := "t0=1 t1=1 t4=2 "; got != want {
		t.Errorf("created %q, want %q", got, want)
	}
}

func TestTheActiveControllerHoldsEachTopicOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := shell(t, nil)
		registerOne(t, c)
		do[*kmsg.CreateTopicsResponse](t, c, createRequest("t"))
		own := make(chan *metadata.Topic)
		c.enqueue(event{do: func() { own <- c.machine.hard.image.Topic("t") }})
		if got, want := <-own, c.Image().Topic("t"); got != want {
			t.Errorf("the machine has the topic at %p, want the committed one at %p", got, want)
		}
	})
}

func TestASeriesOfFencingsLetsRequestsAndTheLoaderKeepUp(t *testing.T) {
	now := time.Unix(1000, 0)
	c, err := Open(t.Context(), Options{
		NodeID: 1, ClusterID: "test", Journal: &memJournal{}, Config: config.NewLive(newBenchCluster(t, 0).e.config),
		Stepped: true, Now: func() time.Time { return now },
	})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	settle := func() {
		for c.StepLoader() {
			c.Step()
		}
	}
	settle()
	for id := range int32(4) {
		c.decide(event{}, decision{records: []metadata.Record{&metadata.RegisterBrokerRecord{BrokerID: id}}})
		c.machine.soft.renew(id, c.clock.MonotonicMs()-60_000, 0)
	}
	settle()
	tick := func(when string, want int) {
		c.Tick()
		if got := len(c.machine.soft.sessions); got != want {
			t.Fatalf("%s, a tick leaves %d expired sessions, want %d", when, got, want)
		}
	}
	c.enqueue(event{do: func() {}})
	tick("while a request waits", 3)
	settle()
	c.machine.sharedAt -= maxRecordsAhead
	tick("far ahead of the loader", 2)
	tick("still ahead of the loader", 2)
	settle()
	tick("when nothing waits", 0)
}
