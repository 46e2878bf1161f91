package groups

import (
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/test/kit"
)

type consumerBeat = kmsg.ConsumerGroupHeartbeatRequest

// enter builds the heartbeat with which a member joins. It selects the range assignor, which gives
// the same result in Kafka and in gregor.
func (s *script) enter(member string) *consumerBeat {
	return &consumerBeat{
		Group: s.group, MemberID: member, RebalanceTimeoutMillis: 60_000,
		SubscribedTopicNames: []string{s.topic}, ServerAssignor: new("range"),
		Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
	}
}

func (s *script) beat(member string, epoch int32, owned ...int32) *consumerBeat {
	req := &consumerBeat{Group: s.group, MemberID: member, MemberEpoch: epoch, RebalanceTimeoutMillis: -1}
	if owned != nil {
		req.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{{TopicID: s.topicID, Partitions: owned}}
	}
	return req
}

// consume sends a heartbeat and returns the member's epoch.
func (s *script) consume(what string, req *consumerBeat) int32 {
	r := quietly[*kmsg.ConsumerGroupHeartbeatResponse](s, 1, req)
	if r.Assignment != nil && len(r.Assignment.Topics) > 0 {
		slices.Sort(r.Assignment.Topics[0].Partitions)
	}
	s.reply(what, r)
	return r.MemberEpoch
}

func (s *script) describeConsumers(version int16) {
	r := quietly[*kmsg.ConsumerGroupDescribeResponse](s, version,
		&kmsg.ConsumerGroupDescribeRequest{Groups: []string{s.group}, IncludeAuthorizedOperations: version == 0})
	sortBy(r.Groups[0].Members, func(m kmsg.ConsumerGroupDescribeResponseGroupMember) string { return m.MemberID })
	for _, m := range r.Groups[0].Members {
		for _, t := range slices.Concat(m.Assignment.TopicPartitions, m.TargetAssignment.TopicPartitions) {
			slices.Sort(t.Partitions)
		}
	}
	s.reply("describe", r)
}

func consumerBadRequests(s *script) {
	bad := func(what string, change func(*consumerBeat)) { s.consume(what, with(s.enter("a"), change)) }
	bad("no group", func(r *consumerBeat) { r.Group = " " })
	bad("no member", func(r *consumerBeat) { r.MemberID = "" })
	bad("empty instance", func(r *consumerBeat) { r.InstanceID = new("") })
	bad("empty rack", func(r *consumerBeat) { r.RackID = new("") })
	bad("no timeout", func(r *consumerBeat) { r.RebalanceTimeoutMillis = -1 })
	bad("no partitions", func(r *consumerBeat) { r.Topics = nil })
	bad("no subscription", func(r *consumerBeat) { r.SubscribedTopicNames = nil })
	bad("assignor", func(r *consumerBeat) { r.ServerAssignor = new("mine") })
	for _, epoch := range []int32{-3, -2, -1, 5} {
		s.consume(fmt.Sprint("epoch ", epoch), s.beat("a", epoch))
	}
	s.describeConsumers(1)
	s.do("a", "describe no name", 1, &kmsg.ConsumerGroupDescribeRequest{Groups: []string{""}})
	epoch := s.consume("join", s.enter("a"))
	s.consume("unknown member", s.beat("x", epoch))
	s.consume("unknown member leaves", s.beat("x", -1))
	s.consume("epoch ahead", s.beat("a", epoch+1))
	s.consume("epoch behind", s.beat("a", epoch-1))
	s.do("a", "version 0", 0, s.enter("b"))
	r := quietly[*kmsg.ConsumerGroupHeartbeatResponse](s, 0, s.enter(""))
	s.note("version 0 gets an id of %d characters", len(*r.MemberID))
	s.consume("full", s.enter("d"))
}

func consumerRebalance(s *script) {
	a := s.consume("a joins", s.enter("a"))
	s.consume("a joins twice", s.enter("a"))
	s.consume("a has all", s.beat("a", a, 0, 1, 2, 3))
	s.describeConsumers(0)
	b := s.consume("b joins", with(s.enter("b"), func(r *consumerBeat) { r.RackID = new("r") }))
	s.consume("a must revoke", s.beat("a", a))
	s.describeConsumers(1)
	s.list(5, []string{"reconciling"}, []string{"Consumer"})
	s.consume("a has not yet", s.beat("a", a, 0, 1, 2))
	s.consume("b waits", s.beat("b", b))
	s.consume("a has revoked", s.beat("a", a, 0, 1))
	s.consume("old epoch with too much", s.beat("a", a, 0, 1, 2))
	a = s.consume("a lost the answer", s.beat("a", a, 0, 1))
	s.consume("b gets them", s.beat("b", b))
	s.do("a", "delete", 3, s.deleteGroups(s.group))
	s.consume("b unsubscribes", with(s.beat("b", b), func(r *consumerBeat) { r.SubscribedTopicNames = []string{} }))
	s.consume("b leaves", s.beat("b", -1))
	s.list(5, nil, nil)
	s.consume("a gets all", s.beat("a", a))
	s.consume("a leaves", s.beat("a", -1))
	s.describeConsumers(1)
	s.do("a", "delete", 3, s.deleteGroups(s.group))
	s.describeConsumers(1)
}

func consumerStatic(s *script) {
	static := func(r *consumerBeat) *consumerBeat { r.InstanceID = new("i"); return r }
	s.consume("dynamic", s.enter("x"))
	s.consume("unknown instance", static(s.beat("a", 2)))
	s.consume("dynamic leaves", s.beat("x", -1))
	a := s.consume("a joins", static(s.enter("a")))
	s.consume("b is too early", static(s.enter("b")))
	s.consume("a restarts", static(s.beat("a", -2)))
	s.describeConsumers(1)
	s.consume("b takes over", static(s.enter("b")))
	s.consume("a is fenced", static(s.beat("a", a)))
	s.consume("a cannot leave", static(s.beat("a", -1)))
	s.do("admin", "remove", 5, s.leave(who("", new("i")), who("", new("j")), who("z", nil)))
	s.list(5, nil, nil)
}

func consumerRegex(s *script) {
	s.ownTopic(2)
	s.otherTopic(s.topic + "-longer")
	subscribe := func(regex string) *consumerBeat {
		return with(s.enter("a"), func(r *consumerBeat) { r.SubscribedTopicNames, r.SubscribedTopicRegex = nil, &regex })
	}
	s.consume("bad", subscribe("["))
	s.consume("lookahead", subscribe("(?!a)"))
	// Kafka resolves the regular expression asynchronously, which takes an extra group epoch.
	s.until("the topics", func() bool {
		r := quietly[*kmsg.ConsumerGroupHeartbeatResponse](s, 1, subscribe(s.group+"-."))
		for _, t := range r.Assignment.Topics {
			s.note("own topic: %t, %d partitions", t.TopicID == s.topicID, len(t.Partitions))
		}
		return len(r.Assignment.Topics) > 0
	})
	s.do("a", "delete offset", 0, s.offsetDelete(s.topic, 0))
	s.do("a", "delete another", 0, s.offsetDelete(s.topic+"-longer", 0))
}

func (s *script) commitAs(what string, version int16, member string, epoch, partition int32) {
	s.do("a", what, version, s.commit(member, epoch, s.topic, s.topicID, map[int32]int64{partition: 7}, nil))
}

func (s *script) fetchAs(what string, member *string, epoch int32) {
	req := s.fetch(9, s.topic, s.topicID, 0)
	req.Groups[0].MemberID, req.Groups[0].MemberEpoch = member, epoch
	s.do("a", what, 9, req)
}

func consumerOffsets(s *script) {
	s.commitAs("before the group", 9, "", -1, 0)
	old := s.consume("a joins", s.enter("a"))
	s.fetchAs("offset is kept", new("a"), old)
	s.consume("b joins", s.enter("b"))
	s.consume("a must revoke", s.beat("a", old))
	a := s.consume("a has revoked", s.beat("a", old, 0, 1))
	for _, v := range []int16{8, 9, 10} {
		s.commitAs("commit", v, "a", a, 3)
	}
	s.commitAs("old epoch, own partition", 9, "a", old, 0)
	s.commitAs("old epoch, lost partition", 9, "a", old, 3)
	s.commitAs("before it had it", 9, "a", old-1, 0)
	s.commitAs("epoch ahead", 9, "a", a+1, 0)
	s.commitAs("unknown", 9, "x", a, 0)
	s.commitAs("admin", 9, "", -1, 0)
	s.fetchAs("stale", new("a"), old)
	s.fetchAs("unknown", new("x"), a)
	s.fetchAs("admin", nil, -1)
	id, epoch, err := kit.Client(s.t, s.addr, kgo.TransactionalID(s.group)).ProducerID(kit.Context(s.t))
	if err != nil {
		s.t.Fatal(err)
	}
	for _, v := range []int16{5, 6} {
		for _, generation := range []int32{old, a} {
			s.do("a", fmt.Sprint("transaction at ", generation), v, &kmsg.TxnOffsetCommitRequest{
				TransactionalID: s.group, Group: s.group, ProducerID: id, ProducerEpoch: epoch, MemberID: "a", Generation: generation,
				Topics: []kmsg.TxnOffsetCommitRequestTopic{
					{Topic: s.topic, TopicID: s.topicID, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Partition: 3}}},
				},
			})
		}
	}
	s.do("a", "delete offset", 0, s.offsetDelete(s.topic, 0))
	s.do("a", "remove all", 5, s.leave(who("a", nil), who("b", nil)))
	s.commitAs("admin", 8, "", -1, 0)
	s.do("a", "delete offset", 0, s.offsetDelete(s.topic, 0))
}

func consumerMigration(s *script) {
	p, old := s.member("old")
	s.finish("classic joins", p)
	all := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: s.topic, Partitions: []int32{0, 1, 2, 3}}}}
	s.do("old", "sync", 5, s.sync(old, 1, old, string(all.AppendTo(nil))))
	s.commitAs("commit", 8, old, 1, 0)
	// Join as a static member. The range assignor sorts those first, which makes the assignment
	// predictable.
	n := s.consume("upgrade", with(s.enter("n"), func(r *consumerBeat) { r.InstanceID = new("i") }))
	s.describeConsumers(1)
	s.do("old", "heartbeat", 4, s.heartbeat(old, 1, nil))
	s.do("old", "wrong generation", 4, s.heartbeat(old, 7, nil))
	s.do("old", "not classic", 4, s.heartbeat("n", n, nil))
	s.do("old", "sync too early", 5, s.sync(old, 1))
	s.do("old", "other protocol", 9, s.join(joinOptions{protocols: []string{"mine"}}))
	s.do("old", "other type", 9, s.join(joinOptions{kind: "connect"}))
	generation := s.do("old", "join", 9, s.join(joinOptions{member: old})).(*kmsg.JoinGroupResponse).Generation
	s.do("old", "sync", 5, s.sync(old, generation))
	s.do("old", "heartbeat", 4, s.heartbeat(old, generation, nil))
	s.commitAs("commit", 8, old, generation, 2)
	s.commitAs("stale commit", 8, old, 1, 0)
	s.consume("n gets its part", s.beat("n", n))
	s.consume("downgrade", s.beat("n", -1))
	s.list(5, nil, nil)
	s.do("old", "heartbeat", 4, s.heartbeat(old, generation, nil))
	generation = s.do("old", "join", 9, s.join(joinOptions{member: old})).(*kmsg.JoinGroupResponse).Generation
	all.UserData = []byte("custom")
	s.do("old", "sync", 5, s.sync(old, generation, old, string(all.AppendTo(nil))))
	s.consume("custom assignor", s.enter("n"))
	s.fetchAs("offset is kept", nil, -1)
}

// otherKinds creates a consumer group, a share group and a streams group. It sends each group the
// requests that are meant for other group types.
func otherKinds(s *script) {
	joins := map[string]func(){
		"consumer": func() { s.consume("consumer", s.enter("a")) },
		"share":    func() { s.do("a", "share", 1, s.shareBeat("a", 0, "none")) },
		"streams": func() {
			s.stream("streams", 1, s.enterStreams("a", subtopology{SubtopologyID: "0", SourceTopics: []string{s.topic}}))
		},
	}
	base := s.group
	for _, kind := range slices.Sorted(maps.Keys(joins)) {
		s.group = base + kind
		joins[kind]()
		for _, other := range slices.Sorted(maps.Keys(joins)) {
			if other != kind {
				joins[other]()
			}
		}
		s.describeConsumers(1)
		s.describeShare()
		s.describeStreams(0)
		s.do("a", "describe classic", 6, s.describe(s.group))
		s.do("a", "join", 9, s.join(joinOptions{kind: "connect"}))
		s.do("a", "sync", 5, s.sync("a", 2))
		s.do("a", "heartbeat", 4, s.heartbeat("a", 2, nil))
		s.commitAs("commit", 9, "a", 2, 0)
		s.fetchAs("fetch", nil, -1)
		s.do("a", "delete offset", 0, s.offsetDelete(s.topic, 0))
		s.do("a", "leave", 5, s.leave(who("a", nil)))
		s.list(5, nil, nil)
		s.do("a", "join", 9, s.join(joinOptions{}))
		// Kafka answers the JoinGroup above before its records are committed, but ListGroups shows
		// only committed state. Send a dummy LeaveGroup, which waits for the commit.
		quietly[*kmsg.LeaveGroupResponse](s, 5, &kmsg.LeaveGroupRequest{
			Group: s.group, Members: []kmsg.LeaveGroupRequestMember{{MemberID: "nobody"}},
		})
		s.list(5, nil, nil)
	}
}

func groupSettings(s *script) {
	for _, pair := range []string{
		"consumer.session.timeout.ms=1", "share.record.lock.duration.ms=999999",
		"share.delivery.count.limit=11", "share.partition.max.record.locks=9999",
		"streams.num.standby.replicas=3", "streams.num.warmup.replicas=21",
		"streams.task.offset.interval.ms=1", "streams.assignor.name=mine",
		"errors.deadletterqueue.topic.name=__a", "streams.assignor.name=sticky", "consumer.heartbeat.interval.ms=6000",
	} {
		s.do("a", pair, 1, s.setting(pair))
	}
	s.ownTopic(1)
	s.consume("join", s.enter("a"))
}
