package group

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"pgregory.net/rapid"

	"gregor/internal/coordinator"
	"gregor/internal/coordinator/group/assign"
)

// classicConsumer is an eager consumer of topic t with the classic protocol. As the leader of a
// classic group it takes all partitions.
type classicConsumer struct {
	w          *world
	id         string
	generation int32
	has        assign.Tasks

	next    kmsg.Request // the next request to send; nil means JoinGroup
	pending coordinator.Token
}

// step sends the consumer's next request, unless the previous one is still unanswered.
func (c *classicConsumer) step() {
	c.receive()
	if c.pending != 0 {
		return
	}
	if c.next == nil {
		c.has = nil
		subscription := kmsg.ConsumerMemberMetadata{Topics: []string{"t"}}
		c.next = &kmsg.JoinGroupRequest{
			Group: "g", MemberID: c.id, SessionTimeoutMillis: 45_000, RebalanceTimeoutMillis: 20_000, ProtocolType: consumerProtocolType,
			Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: subscription.AppendTo(nil)}},
		}
	}
	c.pending = c.w.ask(Caller{Version: 3}, c.next)
	c.receive()
}

func (c *classicConsumer) receive() {
	if c.pending == 0 {
		return
	}
	var code int16
	switch r := c.w.answered[c.pending].(type) {
	case nil:
		return
	case *kmsg.JoinGroupResponse:
		code = r.ErrorCode
		if code == 0 {
			c.id = r.MemberID
			c.generation = r.Generation
			c.next = c.syncRequest(r.LeaderID == c.id)
		}
	case *kmsg.SyncGroupResponse:
		code = r.ErrorCode
		assignment, _ := parseAssignment(r.MemberAssignment)
		for _, t := range assignment.Topics {
			c.has = c.has.Add(t.Topic, assign.Active, t.Partitions)
		}
		c.next = &kmsg.HeartbeatRequest{Group: "g", MemberID: c.id, Generation: c.generation}
	case *kmsg.HeartbeatResponse:
		code = r.ErrorCode
	}
	c.pending = 0
	if code != 0 {
		c.next = nil
	}
	if code == kerr.UnknownMemberID.Code {
		c.id = ""
	}
}

func (c *classicConsumer) syncRequest(isLeader bool) *kmsg.SyncGroupRequest {
	req := &kmsg.SyncGroupRequest{Group: "g", MemberID: c.id, Generation: c.generation}
	if isLeader {
		all := kmsg.ConsumerMemberAssignmentTopic{Topic: "t"}
		for p := range c.w.config.Cluster.partitions("t") {
			all.Partitions = append(all.Partitions, p)
		}
		assignment := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{all}}
		req.GroupAssignment = []kmsg.SyncGroupRequestGroupAssignment{{MemberID: c.id, MemberAssignment: assignment.AppendTo(nil)}}
	}
	return req
}

// A classic group is upgraded to a consumer group during its very first rebalance. The joining
// member must not get member epoch 0. Its next heartbeat would look like a join without the
// required fields, and would get a fatal error.
func TestUpgradeInTheFirstJoinPhaseGivesNoMemberTheJoinEpoch(t *testing.T) {
	w := newWorld()
	w.config.Cluster.OffloadAll = true
	(&classicConsumer{w: w}).step()
	c := &regexMember{w: w, group: "g", id: "a", regex: "t"}
	if a := c.beat(); a.code != 0 || a.epoch == joinEpoch {
		t.Fatalf("got %+v, want an epoch above 0", a)
	}
	c.beat()
	c.beat()
	if len(c.tasks) != 1 {
		t.Errorf("the member has %s, want one of the two partitions", showTasks(c.tasks))
	}
}

func TestClassicMemberKeepsItsPartitionsWhileAnAssignmentIsComputed(t *testing.T) {
	w := newWorld()
	c := &classicConsumer{w: w}
	c.step()
	w.pass(3000)
	c.step()
	w.config.Cluster.OffloadAll = true
	w.holdJobs = true
	w.ask(Caller{}, heartbeatOf(Consumer, "g", "a", joinEpoch, []string{"t"}, nil))
	c.step()
	if c.next == nil || len(c.has) != 2 {
		t.Fatalf("the member has %s and is told to join, though there is no new assignment", showTasks(c.has))
	}
	w.releaseJobs()
	for range 3 {
		c.step()
	}
	if len(c.has) != 1 {
		t.Errorf("the member has %s, want one of the two partitions", showTasks(c.has))
	}
}

// Members with the classic and the consumer protocol join and leave, so the group switches between
// the two types. Meanwhile the coordinator's background jobs, such as computing assignments, finish
// late. While the group is a consumer group, no partition may have two owners. In the end every
// partition must have an owner.
func TestMixedGroupKeepsOneOwnerDespiteLateJobs(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld()
		w.config.Cluster.OffloadAll = true
		w.config.Cluster.Defaults.Of[Consumer].AssignmentIntervalMs = rapid.SampledFrom([]int32{0, 1000}).Draw(t, "interval")
		w.holdJobs = true
		classics := []*classicConsumer{{w: w}, {w: w}}
		consumers := []*regexMember{{w: w, group: "g", id: "a", regex: "t"}, {w: w, group: "g", id: "b", regex: "t"}}
		classic := func(t *rapid.T) *classicConsumer { return classics[rapid.IntRange(0, 1).Draw(t, "classic")] }
		consumer := func(t *rapid.T) *regexMember { return consumers[rapid.IntRange(0, 1).Draw(t, "consumer")] }
		// owners returns, for each partition, how many current members of the consumer group own
		// it.
		owners := func() map[assign.Task]int {
			g := w.m.epochGroups["g"]
			n := map[assign.Task]int{}
			count := func(id string, has assign.Tasks) {
				if g == nil || g.members[id] == nil {
					return
				}
				for _, task := range has {
					n[task]++
				}
			}
			for _, c := range classics {
				count(c.id, c.has)
			}
			for _, c := range consumers {
				count(c.id, c.tasks)
			}
			return n
		}
		check := func(t *rapid.T) {
			for _, c := range classics {
				c.receive()
			}
			for _, c := range consumers {
				if c.pending == 0 {
					continue
				}
				if a, ok := c.receive(); ok && a.code == 0 && a.epoch == joinEpoch {
					t.Fatalf("%s is told the epoch 0\n%s", c.id, w.take())
				}
			}
			for task, n := range owners() {
				if n > 1 {
					t.Fatalf("%d members have %v\n%s", n, task, w.take())
				}
			}
		}
		round := func(t *rapid.T) {
			for _, c := range classics {
				c.step()
			}
			for _, c := range consumers {
				if c.pending == 0 {
					c.send()
				}
			}
			check(t)
		}
		t.Repeat(map[string]func(*rapid.T){
			"classic": func(t *rapid.T) { classic(t).step() },
			"round":   round,
			"classic leaves": func(t *rapid.T) {
				c := classic(t)
				w.ask(Caller{Version: 3}, &kmsg.LeaveGroupRequest{Group: "g", Members: []kmsg.LeaveGroupRequestMember{{MemberID: c.id}}})
				*c = classicConsumer{w: w}
			},
			"consumer leaves": func(t *rapid.T) {
				c := consumer(t)
				w.ask(Caller{}, regexHeartbeat("g", c.id, leaveEpoch, ""))
				*c = regexMember{w: w, group: "g", id: c.id + "'", regex: "t"}
			},
			"job": func(t *rapid.T) {
				if len(w.jobs) > 0 {
					w.runJob(rapid.IntRange(0, len(w.jobs)-1).Draw(t, "job"))
				}
			},
			"all jobs": func(*rapid.T) {
				w.releaseJobs()
				w.holdJobs = true
			},
			"grow": func(*rapid.T) { w.setTopic("t", int(w.config.Cluster.partitions("t"))+1) },
			"pass": func(t *rapid.T) { w.pass(rapid.SampledFrom([]int64{3000, 25_000}).Draw(t, "ms")) },
			"failover": func(*rapid.T) {
				w.elect()
				for _, c := range classics {
					c.pending = 0
				}
				for _, c := range consumers {
					c.pending = 0
				}
			},
			"": check,
		})
		w.releaseJobs()
		for range 30 {
			round(t)
			w.pass(3000)
		}
		g := w.m.epochGroups["g"]
		isIdle := func(c *classicConsumer) bool { return c.next == nil }
		if len(owners()) != int(w.config.Cluster.partitions("t")) || w.m.state(g) != "Stable" || slices.ContainsFunc(classics, isIdle) {
			t.Fatalf("not settled: %s", w.summary(g))
		}
	})
}
