package group

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator"
	"gregor/internal/coordinator/group/assign"
	"gregor/internal/coordinator/records"
)

const (
	tooCostlyRegex = "(.*a?){900}(.*a?){900}x"
	// slowRegex is expensive, but within the broker's limits. It matches names that end in 7.
	// Matching one of the test's generated topic names takes about 20,000 steps.
	slowRegex = `(?:.*\d?){500}(?:.*[0-4].{14})?(?:.*[2-7].{14})?.*7`
)

func regexHeartbeat(group, member string, epoch int32, regex string) *kmsg.ConsumerGroupHeartbeatRequest {
	req := heartbeatOf(Consumer, group, member, epoch, nil, nil).(*kmsg.ConsumerGroupHeartbeatRequest)
	req.SubscribedTopicRegex = &regex
	return req
}

// regexMember is a group member that subscribes with a regular expression. It accepts each
// assignment immediately.
type regexMember struct {
	w                *world
	group, id, regex string
	principal        string
	denied           []string
	questions        int // number of permission checks for this member

	epoch   int32
	tasks   assign.Tasks
	pending coordinator.Token
}

// send sends a heartbeat. It panics if topic permissions are checked on the coordinator's event
// loop rather than in a background job.
func (c *regexMember) send() {
	req := heartbeatOf(Consumer, c.group, c.id, c.epoch, nil, c.tasks).(*kmsg.ConsumerGroupHeartbeatRequest)
	req.SubscribedTopicRegex = new(c.regex)
	c.pending = c.w.ask(Caller{Version: 1, Principal: c.principal, Sees: func(topic string) bool {
		if c.w.m.out != nil {
			panic("the event loop asks about permissions")
		}
		c.questions++
		return !slices.Contains(c.denied, topic)
	}}, req)
}

// receive applies and returns the response to the last heartbeat. ok is false if it has not
// arrived.
func (c *regexMember) receive() (a beatAnswer, ok bool) {
	resp := c.w.answered[c.pending]
	if resp == nil {
		return a, false
	}
	c.pending = 0
	a = answerOf(resp)
	c.epoch = a.epoch
	c.tasks = a.tasks
	return a, true
}

func (c *regexMember) beat() beatAnswer {
	c.send()
	a, _ := c.receive()
	return a
}

func (c *regexMember) topics() (names []string) {
	for _, t := range c.tasks {
		names = append(names, t.Set)
	}
	return sortedSet(names)
}

func (c *regexMember) expect(t *testing.T, want ...string) {
	t.Helper()
	if got := c.topics(); !slices.Equal(got, want) {
		t.Fatalf("member %s has the topics %v, want %v", c.id, got, want)
	}
}

// addTopics creates single-partition topics, all in one metadata update.
func (w *world) addTopics(names ...string) {
	cluster := w.config.Cluster
	topics := topicSizes{}
	for t := range cluster.Topics.Topics() {
		topics[t.Name] = len(t.Partitions)
	}
	for _, name := range names {
		topics[name] = 1
	}
	cluster.Topics = topics
	cluster.NoteTopicChanges(cluster.TopicsVersion+1, names)
}

// addSlowTopics creates n topics, and returns those that slowRegex matches. The names are random,
// so the matcher's cache helps little, and matching is slow.
func (w *world) addSlowTopics(n int) (matching []string) {
	random := rand.New(rand.NewPCG(1, 2))
	var names []string
	for range n {
		names = append(names, fmt.Sprintf("%016d", random.Int64N(1e16)))
	}
	w.addTopics(names...)
	return sortedSet(slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name[15] != '7' }))
}

func (w *world) longJobs() (n int) {
	for _, job := range w.jobs {
		if job.Cost > coordinator.MaxShortJobCost {
			n++
		}
	}
	return n
}

func (w *world) runShortJobs() {
	for {
		i := slices.IndexFunc(w.jobs, func(job coordinator.Job) bool { return job.Cost <= coordinator.MaxShortJobCost })
		if i < 0 {
			return
		}
		w.runJob(i)
	}
}

func TestCostlyExpressionIsRefusedByAShortJob(t *testing.T) {
	w := newWorld()
	w.holdJobs = true
	c := &regexMember{w: w, group: "g", id: "a", regex: strings.Repeat("(.*a?){900}", 24) + "x"}
	c.send()
	if _, ok := c.receive(); ok {
		t.Fatal("the event loop has judged the expression itself")
	}
	w.runShortJobs()
	a, _ := c.receive()
	if a.code != kerr.InvalidRegularExpression.Code || !strings.Contains(a.text, "its cost is 86401, and the limit is 5000") {
		t.Errorf("got %+v, want a refusal that names the cost and the limit", a)
	}
	if len(w.log) > 0 || len(w.m.regexWork.held) > 0 {
		t.Errorf("the refusal has left %d records and %d held heartbeats", len(w.log), len(w.m.regexWork.held))
	}
}

func TestLongListOfNamesGetsItsTopicsWithTheFirstAnswer(t *testing.T) {
	w := newWorld()
	var names []string
	for i := range 2000 {
		names = append(names, fmt.Sprintf("db%d.table", i*7919%2000))
	}
	w.addTopics(names[:500]...)
	c := &regexMember{w: w, group: "g", id: "a", regex: strings.Join(names, "|")}
	c.beat()
	c.expect(t, sortedSet(names[:500])...)
}

// An older gregor release or Apache Kafka has stored a subscription regex that this release would
// reject. The group that uses it must keep working.
func TestStoredExpressionKeepsWorking(t *testing.T) {
	for regex, want := range map[string][]string{tooCostlyRegex: {"box", "fox"}, `\p{OnlyInKafka}`: {"box"}} {
		w := newWorld()
		w.addTopics("box")
		c := &regexMember{w: w, group: "g", id: "a", regex: "box"}
		c.beat()
		w.apply(records.Encode(&records.ConsumerMember{Group: "g", Member: "a", Regex: &regex, RebalanceTimeoutMs: 20_000}))
		w.apply(records.Encode(&records.ConsumerRegex{Group: "g", Regex: regex, Topics: []string{"box"}}))
		w.elect()
		w.addTopics("fox")
		c.regex = regex
		c.beat()
		c.beat()
		c.expect(t, want...)
		if a := (&regexMember{w: w, group: "g", id: "b", regex: regex}).beat(); a.code != 0 {
			t.Errorf("a second member with %s is refused: %s", regex, a.text)
		}
		if a := (&regexMember{w: w, group: "other", id: "b", regex: regex}).beat(); a.code != kerr.InvalidRegularExpression.Code {
			t.Errorf("another group with %s: got %+v, want a refusal", regex, a)
		}
	}
}

func TestOnlyChangedTopicsAreMatched(t *testing.T) {
	w := newWorld()
	matching := w.addSlowTopics(100)
	c := &regexMember{w: w, group: "g", id: "a", regex: slowRegex}
	c.beat()
	c.beat()
	c.expect(t, matching...)

	w.holdJobs = true
	c.questions = 0
	c.beat()
	if len(w.jobs) > 0 {
		t.Fatal("a heartbeat has started a job, though nothing has changed")
	}
	w.addTopics("unrelated", "x7")
	c.send()
	w.runShortJobs()
	c.receive()
	c.expect(t, append(matching, "x7")...)
	if len(w.jobs) > 0 || c.questions != 1 {
		t.Errorf("two new topics have left %d long jobs, and %d topics were authorized; want 0 and 1", len(w.jobs), c.questions)
	}
}

func TestNewTopicTakesFewJobsForManyGroups(t *testing.T) {
	w := newWorld()
	var members []*regexMember
	for i := range 1200 {
		members = append(members, &regexMember{w: w, group: fmt.Sprint("g", i), id: "a", regex: fmt.Sprintf(`.*\.team%d\..*`, i)})
		members[i].beat()
	}
	w.addTopics("eu.team1100.logs")
	w.holdJobs = true
	jobs := 0
	for _, c := range members {
		c.send()
		for ; len(w.jobs) > 0; jobs++ {
			w.runJob(0)
		}
		c.receive()
	}
	members[1100].expect(t, "eu.team1100.logs")
	if jobs > 10 {
		t.Errorf("%d groups have taken %d jobs, want at most 10", len(members), jobs)
	}
	w.pass(60_000)
	if n := len(w.m.regexWork.sweeper.expressions); n > 0 {
		t.Errorf("%d expressions are left after all members have gone", n)
	}
}

func TestCostlyExpressionsTakeTurns(t *testing.T) {
	w := newWorld()
	matching := w.addSlowTopics(250)
	w.holdJobs = true
	var slow []*regexMember
	for i := range 3 {
		slow = append(slow, &regexMember{w: w, group: fmt.Sprint("slow", i), id: "a", regex: slowRegex})
		slow[i].send()
	}
	usual := &regexMember{w: w, group: "g", id: "a", regex: "t"}
	usual.send()
	w.runShortJobs()
	usual.receive()
	usual.expect(t, "t")

	answeredWhileScanning := false
	for len(w.jobs) > 0 {
		if w.longJobs() > 2 {
			t.Fatalf("the shard has %d long jobs, want at most 2", w.longJobs())
		}
		w.runJob(0)
		if _, ok := slow[0].receive(); ok {
			answeredWhileScanning = w.m.epochGroups["slow0"].soft.expressions[slowRegex].scanning
			// Add a topic that the running scan will miss, because it has already passed this name.
			w.addTopics("0000000000000007")
		}
	}
	if !answeredWhileScanning {
		t.Error("the heartbeat has waited until all topics were matched")
	}
	w.releaseJobs()
	for _, c := range slow {
		c.receive()
		c.beat()
		c.beat()
		c.expect(t, slices.Concat([]string{"0000000000000007"}, matching)...)
	}
}

func TestLeaveDoesNotOvertakeAHeldJoin(t *testing.T) {
	w := newWorld()
	w.holdJobs = true
	w.ask(Caller{}, regexHeartbeat("g", "a", joinEpoch, "t"))
	leave := w.ask(Caller{}, regexHeartbeat("g", "a", leaveEpoch, "t"))
	w.releaseJobs()
	if a := answerOf(w.answered[leave]); a.code != 0 || len(w.m.epochGroups["g"].members) > 0 {
		t.Errorf("the leave got %+v, and the group is %s", a, w.summary(w.m.epochGroups["g"]))
	}
}

// A member releases a revoked partition in time, but the coordinator delays that heartbeat while it
// resolves a regex. The member must stay in the group, even if the delay exceeds its session and
// rebalance timeouts.
func TestMemberIsNotRemovedWhileItsHeartbeatIsHeld(t *testing.T) {
	w := newWorld()
	c := &regexMember{w: w, group: "g", id: "a", regex: "t.*"}
	c.beat()
	(&regexMember{w: w, group: "g", id: "b", regex: "t.*"}).beat()
	c.beat()
	w.addTopics("t2")
	w.holdJobs = true
	c.send()
	w.pass(100_000)
	g := w.m.epochGroups["g"]
	if len(g.members) != 1 || g.members["a"] == nil {
		t.Fatalf("the group is %s, want only the member that waits", w.summary(g))
	}
	w.releaseJobs()
	c.receive()
	c.expect(t, "t", "t2")

	w.pass(45_000)
	if len(g.members) > 0 || len(w.m.regexWork.heldOf) > 0 {
		t.Errorf("a session timeout after the answer the group is %s", w.summary(g))
	}
}

func TestMemberDoesNotWaitForTheExpressionOfAnother(t *testing.T) {
	w := newWorld()
	c := &regexMember{w: w, group: "g", id: "a", regex: "t"}
	c.beat()
	w.holdJobs = true
	w.ask(Caller{}, regexHeartbeat("g", "b", joinEpoch, slowRegex))
	c.send()
	if _, ok := c.receive(); !ok {
		t.Error("a heartbeat that needs no job waits for the join of another member")
	}
}

func TestHeartbeatThatWaitsForItsTurnSeesNewPermissions(t *testing.T) {
	w := newWorld()
	c := &regexMember{w: w, group: "g", id: "a", regex: "t.*"}
	c.beat()
	w.addTopics("t2")
	w.holdJobs = true
	c.send()
	c.send()
	for w.answered[c.pending-1] == nil {
		w.runJob(0)
	}
	c.denied = []string{"t2"}
	w.config.Cluster.AccessVersion++
	w.releaseJobs()
	c.receive()
	c.expect(t, "t")
}

func TestHeldHeartbeatsAreLimited(t *testing.T) {
	w := newWorld()
	w.holdJobs = true
	req := regexHeartbeat("g", "a", joinEpoch, "t")
	for range maxHeldHeartbeats {
		w.ask(Caller{}, req)
	}
	if a := answerOf(w.answered[w.ask(Caller{}, req)]); a.code != kerr.CoordinatorLoadInProgress.Code || len(w.jobs) != 1 {
		t.Errorf("got %+v with %d jobs, want COORDINATOR_LOAD_IN_PROGRESS and one job", a, len(w.jobs))
	}
}

func TestMembersGetOnlyTopicsThatTheyMayDescribe(t *testing.T) {
	w := newWorld()
	w.setTopic("secret", 4)
	all := &regexMember{w: w, group: "g", id: "a", regex: ".*"}
	limited := &regexMember{w: w, group: "g", id: "b", regex: ".*", denied: []string{"secret", "secret2"}}
	settle := func(members ...*regexMember) {
		t.Helper()
		for range 4 {
			for _, c := range members {
				c.beat()
				if shown := commonNames(c.topics(), c.denied); len(shown) > 0 {
					t.Fatalf("member %s is assigned %v", c.id, shown)
				}
			}
		}
	}
	settle(all, limited)
	w.setTopic("secret2", 4)
	settle(all, limited)
	all.expect(t, "secret", "secret2")
	limited.expect(t, "t")

	written := len(w.log)
	w.config.Cluster.AccessVersion++
	settle(limited, all)
	if len(w.log) != written {
		t.Errorf("a change of other ACLs has written %d records", len(w.log)-written)
	}

	w.elect()
	settle(limited, all)
	all.expect(t, "secret", "secret2")

	w.ask(Caller{}, regexHeartbeat("g", "a", leaveEpoch, ""))
	if got := w.m.epochGroups["g"].topicsOfRegex(".*"); !slices.Equal(got, []string{"t"}) {
		t.Errorf("the group stores %v, want only what the remaining member may describe", got)
	}

	limited.principal = "another"
	limited.denied = []string{"secret2"}
	settle(limited)
	limited.expect(t, "secret", "t")

	// Grant access without an ACL change. Only the periodic refresh of the regex can notice that.
	limited.denied = nil
	w.config.Cluster.RegexRefreshMs = 10_000
	w.pass(10_000)
	settle(limited)
	limited.expect(t, "secret", "secret2", "t")
}

func TestMemberThatReturnsToAnExpressionGetsWhatOnlyItMayDescribe(t *testing.T) {
	w := newWorld()
	w.addTopics("secret")
	all := &regexMember{w: w, group: "g", id: "a", regex: "s.*"}
	limited := &regexMember{w: w, group: "g", id: "b", regex: "s.*", denied: []string{"secret"}}
	for _, regex := range []string{"s.*", "", "s.*"} {
		all.regex = regex
		for range 3 {
			all.beat()
			limited.beat()
		}
	}
	all.expect(t, "secret")
}

func TestTopicsThatDoNotFitLeaveTheStoredOnes(t *testing.T) {
	w := newWorld()
	w.config.OffsetsTopicMaxBatchSize = 4000
	c := &regexMember{w: w, group: "g", id: "a", regex: ".*"}
	c.beat()
	w.addSlowTopics(300)
	c.beat()
	c.expect(t, "t")
}

// Topics, subscription regexes and permissions change at random while regexes are resolved in the
// background. The coordinator also fails over. A member must never get a topic that it was never
// allowed to read. In the end, each partition that some member may read must have exactly one
// owner.
func TestNoChangeOfAnExpressionIsLost(t *testing.T) {
	names := []string{"a1", "a2", "b1", "b2", "t"}
	matches := map[string][]string{"a.": {"a1", "a2"}, ".1": {"a1", "b1"}, ".*": names}
	regexes := []string{"a.", ".1", ".*", ".*"}
	for seed := range uint64(100) {
		random := rand.New(rand.NewPCG(seed, 0))
		w := newWorld()
		w.config.Cluster.OffloadAll = seed%2 == 0
		// Add more groups, so that the coordinator has enough regexes to update them in batches.
		for _, other := range []string{"x", "y"} {
			w.ask(Caller{}, regexHeartbeat(other, "a", joinEpoch, ".*"))
		}
		w.holdJobs = true
		var members []*regexMember
		for i := range 3 {
			members = append(members, &regexMember{
				w: w, group: "g", id: fmt.Sprint("m", i), regex: regexes[random.IntN(4)], denied: []string{names[i]},
			})
		}
		for range 80 {
			i := random.IntN(len(members))
			c := members[i]
			switch action := random.IntN(20); {
			case action < 3:
				w.setTopic(names[random.IntN(len(names))], 0)
			case action < 6:
				name := names[random.IntN(len(names))]
				w.setTopic(name, int(w.config.Cluster.partitions(name))+1)
			case action == 6:
				c.regex = regexes[random.IntN(4)]
			case action == 7:
				c.denied = []string{names[i], names[random.IntN(len(names))]}
				w.config.Cluster.AccessVersion++
			case action == 8:
				w.elect()
				for _, c := range members {
					c.receive()
					c.pending = 0
				}
			case action == 9:
				w.ask(Caller{}, regexHeartbeat("g", c.id, leaveEpoch, ""))
			case action == 10:
				w.pass(minSweepIntervalMs)
			case action < 15 && len(w.jobs) > 0:
				w.runJob(random.IntN(len(w.jobs)))
			case c.pending == 0:
				c.send()
			}
			for i, c := range members {
				c.receive()
				if slices.Contains(c.topics(), names[i]) {
					t.Fatalf("seed %d: %s is assigned %s, which it may not describe", seed, c.id, names[i])
				}
			}
		}
		w.releaseJobs()
		for range 6 {
			for _, c := range members {
				c.receive()
				c.beat()
			}
		}
		var got, want assign.Tasks
		var readable []string
		for _, c := range members {
			own := namesWithout(matches[c.regex], sortedSet(slices.Clone(c.denied)))
			if foreign := namesWithout(c.topics(), own); len(foreign) > 0 {
				t.Fatalf("seed %d: %s keeps %v", seed, c.id, foreign)
			}
			readable = unitedNames(readable, own)
			got = append(got, c.tasks...)
		}
		for _, name := range readable {
			for p := range w.config.Cluster.partitions(name) {
				want = want.Add(name, assign.Active, []int32{p})
			}
		}
		if len(got) != len(want) || !slices.Equal(got.Sorted(), want.Sorted()) {
			t.Fatalf("seed %d: the members have %s, want %s", seed, showTasks(got), showTasks(want))
		}
	}
}
