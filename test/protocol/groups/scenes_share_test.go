package groups

import (
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator/sharestate"
	"gregor/test/kit"
)

func (s *script) describeShare() {
	r := quietly[*kmsg.ShareGroupDescribeResponse](s, 1, &kmsg.ShareGroupDescribeRequest{GroupIDs: []string{s.group}})
	sortBy(r.Groups[0].Members, func(m kmsg.ShareGroupDescribeResponseGroupMember) string { return m.MemberID })
	s.reply("describe", r)
}

func (s *script) startOffsets(version int16, topics ...kmsg.DescribeShareGroupOffsetsRequestGroupTopic) {
	s.do("admin", "offsets", version, &kmsg.DescribeShareGroupOffsetsRequest{
		Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: s.group, Topics: topics}},
	})
}

// lag adds the share group's lag to the transcript. It omits the start offset, because Kafka's
// stored value trails gregor's by one acknowledgement.
func (s *script) lag() {
	r := quietly[*kmsg.DescribeShareGroupOffsetsResponse](s, 1, &kmsg.DescribeShareGroupOffsetsRequest{
		Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: s.group}},
	})
	s.note("lag %d", r.Groups[0].Topics[0].Partitions[0].Lag)
}

func shareMembers(s *script) {
	s.ownTopic(1)
	for _, epoch := range []int32{-2, -1, 0, 5} {
		s.do("a", fmt.Sprint("epoch ", epoch), 1, s.shareBeat("a", epoch))
	}
	s.do("a", "no member", 1, s.shareBeat("", 0, s.topic))
	s.describeShare()
	s.do("a", "a joins", 1, s.shareBeat("a", 0, s.topic))
	a := s.joinShare("a")
	s.do("a", "b joins", 1, s.shareBeat("b", 0, s.topic))
	for _, epoch := range []int32{a, a, a + 1, a + 2, 1} {
		s.do("a", fmt.Sprint("epoch ", epoch), 1, s.shareBeat("a", epoch))
	}
	s.do("a", "unknown", 1, s.shareBeat("x", a))
	s.describeShare()
	s.do("a", "delete", 3, s.deleteGroups(s.group))
	s.do("a", "a leaves", 1, s.shareBeat("a", -1))
	s.do("a", "b leaves", 1, s.shareBeat("b", -1))
	s.describeShare()
	s.do("a", "delete", 3, s.deleteGroups(s.group))
	s.describeShare()
}

func shareSessions(s *script) {
	a, b := s.queue(nil, 2)
	type fetch = kmsg.ShareFetchRequest
	bad := func(what string, change func(*fetch)) { c := *a; c.send(what, with(briefly(c.request(5)), change)) }
	bad("no group", func(r *fetch) { r.GroupID = nil })
	bad("no member", func(r *fetch) { r.MemberID = new("") })
	bad("no session", func(r *fetch) { r.ShareSessionEpoch = 3 })
	bad("closes none", func(r *fetch) { r.ShareSessionEpoch = -1 })
	bad("acknowledges first", func(r *fetch) { r.Topics[0].Partitions[0].AcknowledgementBatches = []ack{acks(0, 0, accept)} })
	bad("unknown topic", func(r *fetch) {
		r.Topics[0].TopicID[0]++
		s.hide = strings.NewReplacer(idText(r.Topics[0].TopicID), "other", idText(s.topicID), "topic-id")
	})
	bad("unknown partition", func(r *fetch) { r.Topics[0].Partitions[0].Partition = 9 })
	new(*a).acknowledge("opens by acknowledging")
	a.send("fetches", a.request(5))
	bad("skips an epoch", func(r *fetch) { r.ShareSessionEpoch++ })
	b.send("gets nothing", briefly(b.request(5)))
	b.send("again", briefly(b.request(5)))
	a.close()
	b.send("gets what a had", b.request(5))
	_ = s.as("b").Net.Close()
	a.send("gets what b had", a.request(5))
	a.send("forgets", with(briefly(a.request(5, acks(0, 1, release))), func(r *fetch) {
		r.ForgottenTopicsData = []kmsg.ShareFetchRequestForgottenTopicsData{{TopicID: s.topicID, Partitions: []int32{0}}}
	}))
	bad("renews and fetches", func(r *fetch) { r.IsRenewAck = true })
}

func shareDelivery(s *script) {
	a, b := s.queue(nil, 4, 4, 4, 4, 4, 4)
	a.send("gets a whole batch", a.request(2))
	b.send("gets three in two ranges", with(b.request(10), func(r *kmsg.ShareFetchRequest) { r.BatchSize = 6 }))
	a.send("gets exactly 2", exactly(a.request(2)))
	b.acknowledge("not its own", acks(0, 3, accept))
	b.acknowledge("never acquired", acks(50, 51, accept))
	b.acknowledge("backwards", acks(5, 4, accept))
	b.acknowledge("overlapping", acks(4, 6, accept), acks(5, 7, accept))
	b.acknowledge("too few types", acks(4, 6, accept, accept))
	b.acknowledge("renews in version 1", acks(4, 6, renew))
	a.acknowledge("renews", acks(0, 3, renew))
	b.acknowledge("accepts", acks(4, 15, accept))
	b.acknowledge("twice", acks(4, 15, accept))
	a.acknowledge("mixed", acks(0, 3, accept, release, reject, 0))
	s.lag()
	a.send("gets the released one", exactly(a.request(1)))
	a.acknowledge("accepts", acks(1, 1, accept), acks(16, 17, accept))
	b.send("gets the rest of a batch", b.request(2))
	b.send("gets the rest", b.request(100))
	b.send("accepts it", briefly(b.request(100, acks(18, 23, accept))))
	s.lag()
}

func shareLimits(s *script) {
	a, b := s.queue([]string{"share.partition.max.record.locks=100", "share.renew.acknowledge.enable=false"}, 8, 92, 10)
	a.send("gets the first batch", a.request(8))
	b.send("fills the window", b.request(500))
	b.send("accepts, and it is still full", briefly(b.request(500, acks(8, 99, accept))))
	a.acknowledge("may not renew", acks(0, 7, renew))
	for last, i := int64(7), 0; i < 4; i++ {
		a.acknowledge("releases", acks(0, last, release))
		got := a.send("gets fewer and fewer", a.request(8))
		last = got[len(got)-1].LastOffset
	}
	a.acknowledge("releases too often", acks(0, 0, release))
	s.lag()
}

func shareDeadLetters(s *script) {
	queue := "dlq." + s.group
	s.otherTopic(queue, "errors.deadletterqueue.group.enable", "true")
	a, b := s.queue([]string{
		"errors.deadletterqueue.topic.name=" + queue, "errors.deadletterqueue.copy.record.enable=true",
		"share.delivery.count.limit=2", "share.record.lock.duration.ms=2000",
	}, 3)
	a.send("fetches", a.request(5))
	a.acknowledge("rejects one", acks(0, 1, reject, accept))
	b.send("gets the last when its lock expires", b.request(5))
	b.acknowledge("releases it", acks(2, 2, release))
	for _, r := range kit.ReadPartition(s.t, s.addr, queue, 0, 2) {
		s.note("%s", s.hide.Replace(fmt.Sprintf("dead letter %s=%s %s", r.Key, r.Value, r.Headers)))
	}
}

func shareIsolation(s *script) {
	a, _ := s.queue([]string{"share.isolation.level=read_committed"})
	producer := kit.Client(s.t, s.addr, kgo.TransactionalID(s.group))
	// The first transaction aborts, the second commits, and the third stays open.
	for i := range 3 {
		err := producer.BeginTransaction()
		kit.Produce(s.t, producer, &kgo.Record{Topic: s.topic})
		if i < 2 {
			err = errors.Join(err, producer.EndTransaction(kit.Context(s.t), i == 1))
		}
		if err != nil {
			s.t.Fatal(err)
		}
	}
	a.send("gets the committed record and the markers", a.request(50))
}

func shareOffsets(s *script) {
	type topic = kmsg.DescribeShareGroupOffsetsRequestGroupTopic
	alter := func(topic string, partition int32) {
		s.do("admin", "alter", 0, &kmsg.AlterShareGroupOffsetsRequest{GroupID: s.group, Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{{
			Topic: topic, Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{Partition: partition, StartOffset: 2}},
		}}})
	}
	forget := func(topic string) {
		s.do("admin", "delete offsets", 0, &kmsg.DeleteShareGroupOffsetsRequest{
			GroupID: s.group, Topics: []kmsg.DeleteShareGroupOffsetsRequestTopic{{Topic: topic}},
		})
	}
	s.startOffsets(1)
	forget(s.topic)
	a, _ := s.queue(nil, 5)
	s.startOffsets(1)
	s.startOffsets(1, topic{Topic: "none", Partitions: []int32{0}})
	a.send("fetches", a.request(5))
	a.acknowledge("accepts", acks(0, 4, accept))
	alter(s.topic, 0)
	forget(s.topic)
	a.close()
	s.do("a", "leave", 1, s.shareBeat("a", -1))
	alter("none", 0)
	alter(s.topic, 9)
	alter(s.topic, 0)
	s.startOffsets(1)
	s.startOffsets(0)
	forget("none")
	forget(s.topic)
	forget(s.topic)
	s.startOffsets(1, topic{Topic: s.topic, Partitions: []int32{0}})
	s.group += "-new"
	alter(s.topic, 0)
	s.describeShare()
	s.do("a", "delete", 3, s.deleteGroups(s.group))
	s.startOffsets(1, topic{Topic: s.topic, Partitions: []int32{0}})
}

// shareState tests the share coordinator with the requests that normally only brokers send.
func shareState(s *script) {
	s.joinShare("a") // creates the coordinator's topic
	key := sharestate.Key{Group: s.group + "-other", TopicID: s.topicID}
	for _, k := range []string{key.String(), "nonsense"} {
		r := quietly[*kmsg.FindCoordinatorResponse](s, 6, &kmsg.FindCoordinatorRequest{CoordinatorType: 2, CoordinatorKeys: []string{k}})
		s.note("find: error %d, node %d", r.Coordinators[0].ErrorCode, r.Coordinators[0].NodeID)
	}
	do := func(what string, version int16, op sharestate.Op, stateEpoch, leaderEpoch int32, start int64, batches ...sharestate.Batch) {
		e := sharestate.Event{
			Op: op, Key: key, State: sharestate.State{
				StateEpoch: stateEpoch, LeaderEpoch: leaderEpoch, StartOffset: start, Completed: 4, Batches: batches,
			},
		}
		s.do("a", what, version, e.Request())
	}
	do("read nothing", 0, sharestate.Read, 0, 0, 0)
	do("write nothing", 1, sharestate.Write, 0, 0, 0)
	do("summary of nothing", 1, sharestate.Summarize, 0, 0, 0)
	do("delete nothing", 0, sharestate.Delete, 0, 0, 0)
	do("initialize", 0, sharestate.Initialize, 3, 0, 10)
	do("old initialize", 0, sharestate.Initialize, 2, 0, 10)
	do("summary", 1, sharestate.Summarize, 0, 0, 0)
	do("read", 0, sharestate.Read, 0, 5, 0)
	do("old leader reads", 0, sharestate.Read, 0, 4, 0)
	do("old leader writes", 1, sharestate.Write, 3, 4, 10)
	do("old state", 1, sharestate.Write, 2, 5, 10)
	do("write", 0, sharestate.Write, 3, 5, 10, sharestate.Batch{First: 10, Last: 30, Deliveries: 1})
	do("summary", 0, sharestate.Summarize, 0, 0, 0)
	do("write", 1, sharestate.Write, 3, 5, 12, sharestate.Batch{First: 15, Last: 18, State: 2, Deliveries: 2},
		sharestate.Batch{First: 31, Last: 40, Deliveries: 1})
	do("late write", 1, sharestate.Write, 3, 5, 10, sharestate.Batch{First: 10, Last: 30, Deliveries: 1})
	do("read", 0, sharestate.Read, 0, 5, 0)
	do("summary", 1, sharestate.Summarize, 0, 0, 0)
	do("delete", 0, sharestate.Delete, 0, 0, 0)
	for _, key.Partition = range []int32{-1, 9} {
		do("no such partition", 0, sharestate.Initialize, 3, 0, 10)
		do("no such partition", 1, sharestate.Summarize, 0, 0, 0)
	}
}
