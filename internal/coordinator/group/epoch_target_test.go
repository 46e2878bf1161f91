package group

import (
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"pgregory.net/rapid"

	"gregor/internal/coordinator"
	"gregor/internal/coordinator/group/assign"
	"gregor/internal/metadata"
)

// topicsWithIDs is a fake of the topic metadata that counts its lookups. A recreated topic gets a
// new id: t.1, t.2 and so on.
type topicsWithIDs struct {
	byName  map[string]*metadata.Topic
	created int
	reads   *int
}

func (ts topicsWithIDs) Topic(name string) *metadata.Topic {
	*ts.reads++
	return ts.byName[name]
}

func (ts topicsWithIDs) TopicByID(id metadata.UUID) *metadata.Topic {
	name, _, _ := strings.Cut(setOf(id), ".")
	if t := ts.Topic(name); t != nil && t.ID == id {
		return t
	}
	return nil
}

func (ts topicsWithIDs) Topics() iter.Seq[*metadata.Topic] {
	return ts.TopicsFrom("")
}

func (ts topicsWithIDs) TopicsFrom(first string) iter.Seq[*metadata.Topic] {
	names := slices.Sorted(maps.Keys(ts.byName))
	at, _ := slices.BinarySearch(names, first)
	return slices.Values(convert(names[at:], ts.Topic))
}

// targetWorld is a test coordinator with one consumer, share or streams group, named "g". Its
// topics get a new id when they are recreated.
type targetWorld struct {
	*world
	kind   Kind
	topics topicsWithIDs
}

func newTargetWorld(kind Kind) *targetWorld {
	w := &targetWorld{world: newWorld(), kind: kind, topics: topicsWithIDs{byName: map[string]*metadata.Topic{}, reads: new(int)}}
	w.config.Cluster.Topics = w.topics
	w.config.Cluster.Defaults.Of[kind].MaxSize = 10_000
	return w
}

// resize creates or grows topics, or deletes them if partitions is 0.
func (w *targetWorld) resize(partitions int, names ...string) {
	w.topics.byName = maps.Clone(w.topics.byName)
	for _, name := range names {
		w.topics.created++
		t := &metadata.Topic{
			Name: name, ID: idOf(fmt.Sprint(name, ".", w.topics.created)), Partitions: make([]*metadata.Partition, partitions),
		}
		if old := w.topics.byName[name]; old != nil {
			t.ID = old.ID
		}
		put(w.topics.byName, name, t, partitions == 0)
	}
	w.config.Cluster.Topics = w.topics
	w.config.Cluster.NoteTopicChanges(w.config.Cluster.TopicsVersion+1, names)
}

func (w *targetWorld) group() *epochGroup { return w.m.epochGroups["g"] }

// finishWork reports to the coordinator that its last outgoing requests, w.work, have succeeded.
func (w *targetWorld) finishWork() {
	w.token++
	work := w.work
	w.decide(Event{Finished: &work})
}

// failOverAt truncates the log to the given number of records, and elects a new coordinator.
func (w *targetWorld) failOverAt(records int) {
	w.log = w.log[:records]
	w.committed = records
	w.elect()
}

// targetMember is a simulated group member that releases revoked partitions or tasks immediately.
type targetMember struct {
	id       string
	instance *string
	topics   []string
	epoch    int32
	has      assign.Tasks
}

func (w *targetWorld) send(mb *targetMember, epoch int32) beatAnswer {
	req := heartbeatOf(w.kind, "g", mb.id, epoch, slices.Clone(mb.topics), mb.has)
	switch req := req.(type) {
	case *kmsg.ConsumerGroupHeartbeatRequest:
		req.InstanceID = mb.instance
	case *kmsg.StreamsGroupHeartbeatRequest:
		req.InstanceID = mb.instance
	}
	return answerOf(w.answered[w.ask(Caller{}, req)])
}

// heartbeat sends a member's heartbeat and applies the response. After an error, the member drops
// its assignment and rejoins with its next heartbeat.
func (w *targetWorld) heartbeat(mb *targetMember) {
	a := w.send(mb, mb.epoch)
	if a.code != 0 {
		mb.epoch = joinEpoch
		mb.has = nil
		return
	}
	mb.epoch = a.epoch
	if a.tasks != nil {
		mb.has = a.tasks.Sorted()
	}
}

func (w *targetWorld) settle(members []*targetMember, rounds int) {
	for range rounds {
		for _, mb := range members {
			w.heartbeat(mb)
		}
		w.finishWork()
		w.pass(2000)
		w.take()
	}
}

// checkAssigned returns an error unless the members have exactly the partitions that they subscribe
// to.
func (w *targetWorld) checkAssigned(members []*targetMember) error {
	var got, want assign.Tasks
	for _, mb := range members {
		var subscribed assign.Tasks
		for _, name := range mb.topics {
			t := w.topics.byName[name]
			if t == nil {
				continue
			}
			set := nameOf(setOf(t.ID))
			if w.kind == Streams {
				set = name
			}
			for p := range t.Partitions {
				subscribed = append(subscribed, assign.Task{Set: set, Partition: int32(p)})
			}
		}
		subscribed = subscribed.Sorted()
		if foreign := mb.has.Without(subscribed); foreign != nil {
			return fmt.Errorf("%s has %s, but subscribes to %v", mb.id, showTasks(foreign), mb.topics)
		}
		got = append(got, mb.has...)
		want = append(want, subscribed...)
	}
	if missing := want.Sorted().Without(got.Sorted()); missing != nil {
		return fmt.Errorf("nobody has %d partitions, the first of them %s", len(missing), showTasks(missing[:1]))
	}
	if state := w.m.state(w.group()); state != "Stable" {
		return fmt.Errorf("the group is %s, want Stable", state)
	}
	return nil
}

// checkOwners returns an error if two members own the same partition or task, or if a member that
// has left is still in the target assignment.
func (w *targetWorld) checkOwners(members []*targetMember) error {
	g := w.group()
	if g == nil {
		return nil
	}
	for id := range g.target {
		if g.members[id] == nil {
			return fmt.Errorf("%s has left, and has a target", id)
		}
	}
	owners := map[assign.Task]string{}
	for _, mb := range members {
		if g.kind == Share || g.members[mb.id] == nil {
			continue
		}
		for _, task := range mb.has {
			if owners[task] != "" {
				return fmt.Errorf("%s and %s both have %v", owners[task], mb.id, task)
			}
			owners[task] = mb.id
		}
	}
	return nil
}

// TestNoEventHidesAStaleAssignment checks that a group's assignment catches up with changes to its
// topics, whatever happens before the next heartbeat. Background assignment jobs finish late, and a
// coordinator failover may lose some or all of the records that the last event wrote.
func TestNoEventHidesAStaleAssignment(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newTargetWorld(Kind(rapid.IntRange(0, 2).Draw(t, "kind")))
		w.config.Cluster.OffloadAll = rapid.Bool().Draw(t, "all assignments are jobs")
		w.config.Cluster.Defaults.Of[w.kind].AssignmentIntervalMs = rapid.SampledFrom([]int32{0, 1000}).Draw(t, "interval")
		w.holdJobs = true
		w.resize(2, "t", "u", "log")
		var members []*targetMember
		for _, id := range []string{"a", "b", "c"} {
			mb := &targetMember{id: id, topics: []string{"t"}}
			if w.kind != Share && id != "a" {
				mb.instance = &id
			}
			members = append(members, mb)
		}
		one := func(t *rapid.T) *targetMember { return members[rapid.IntRange(0, 2).Draw(t, "member")] }
		// interrupt runs f and then fails the coordinator over. The response is lost, and so is a
		// random suffix of the records that f wrote.
		interrupt := func(t *rapid.T, f func()) {
			before := len(w.log)
			f()
			w.failOverAt(rapid.IntRange(before, len(w.log)).Draw(t, "records"))
		}
		leave := func(mb *targetMember, epoch int32) {
			mb.has = nil
			mb.epoch = joinEpoch
			w.send(mb, epoch)
		}
		runJob := func() {
			if len(w.jobs) > 0 {
				w.runJob(0)
			}
		}
		events := map[string]func(*rapid.T){
			"heartbeat": func(t *rapid.T) { w.heartbeat(one(t)) },
			"round":     func(*rapid.T) { w.settle(members, 1) },
			"leave":     func(t *rapid.T) { leave(one(t), leaveEpoch) },
			"restart": func(t *rapid.T) {
				if mb := one(t); mb.instance != nil {
					leave(mb, staticLeaveEpoch)
					mb.id += "'"
				}
			},
			"refused": func(t *rapid.T) {
				if a := w.send(one(t), 1<<20); a.code == 0 {
					t.Fatal("a heartbeat with an epoch of the future was accepted")
				}
			},
			"subscribe": func(t *rapid.T) {
				if w.kind != Streams {
					one(t).topics = rapid.SampledFrom([][]string{{"t"}, {"u"}, {"t", "u"}}).Draw(t, "topics")
				}
			},
			"grow": func(*rapid.T) { w.resize(len(w.topics.byName["t"].Partitions)+1, "t", "log") },
			"create again": func(*rapid.T) {
				partitions := len(w.topics.byName["t"].Partitions)
				w.resize(0, "t")
				w.resize(partitions, "t")
			},
			"create or delete": func(*rapid.T) { w.resize(2-int(w.config.Cluster.partitions("u")), "u") },
			"describe": func(*rapid.T) {
				if g := w.group(); g != nil {
					w.m.cluster = w.config.Cluster
					w.m.state(g)
				}
			},
			"job":             func(*rapid.T) { runJob() },
			"interrupted job": func(t *rapid.T) { interrupt(t, runJob) },
			"interrupted heartbeat": func(t *rapid.T) {
				mb := one(t)
				interrupt(t, func() { w.send(mb, mb.epoch) })
			},
			"pass": func(*rapid.T) { w.pass(20_000) },
			"": func(t *rapid.T) {
				if err := w.checkOwners(members); err != nil {
					t.Fatal(err)
				}
			},
		}
		checkSettles := func() {
			w.releaseJobs()
			// A static member may have to wait until the previous session with its instance id
			// expires.
			w.settle(members, 30)
			if err := w.checkAssigned(members); err != nil {
				t.Fatalf("%v\n%s", err, w.summary(w.group()))
			}
		}
		t.Repeat(events)
		checkSettles()
		// In a long random sequence, a later event often triggers a new assignment and so hides a
		// missed topic change. Therefore also test a stable group with just one topic change and
		// one event.
		events[rapid.SampledFrom([]string{"grow", "create again", "create or delete"}).Draw(t, "change")](t)
		events[rapid.SampledFrom(slices.Sorted(maps.Keys(events))).Draw(t, "event")](t)
		checkSettles()
		epoch := w.group().epoch
		w.elect()
		w.settle(members, 1)
		if got := w.group().epoch; got != epoch {
			t.Fatalf("a failover alone raises the epoch from %d to %d", epoch, got)
		}
	})
}

// A heartbeat writes several records, and a failover keeps only the first n of them. For every n,
// the group must still reach the right assignment.
func TestAFailoverInsideADecisionLosesNoChange(t *testing.T) {
	for name, change := range map[string]func(*targetWorld, *targetMember){
		"subscription": func(_ *targetWorld, mb *targetMember) { mb.topics = []string{"t"} },
		"successor": func(w *targetWorld, mb *targetMember) {
			w.send(mb, staticLeaveEpoch)
			*mb = targetMember{id: "successor", instance: mb.instance, topics: mb.topics}
		},
	} {
		for kept, all := 0, 1; kept <= all; kept++ {
			w := newTargetWorld(Consumer)
			w.resize(4, "u")
			w.resize(1, "t")
			members := []*targetMember{{id: "a", instance: new("i"), topics: []string{"u"}}, {id: "b", topics: []string{"t", "u"}}}
			w.settle(members, 3)
			change(w, members[0])
			before := len(w.log)
			w.send(members[0], members[0].epoch)
			all = len(w.log) - before
			w.failOverAt(before + kept)
			w.settle(members, 30)
			if err := w.checkAssigned(members); err != nil {
				t.Errorf("%s, %d of %d records kept: %v: %s", name, kept, all, err, w.summary(w.group()))
			}
		}
	}
}

func TestAGroupGetsAssignmentsWhileMembersComeAndGo(t *testing.T) {
	for _, kind := range []Kind{Consumer, Share, Streams} {
		w := newTargetWorld(kind)
		w.config.Cluster.OffloadAll = true
		w.holdJobs = true
		w.resize(6, "t", "log")
		steady := &targetMember{id: "a", topics: []string{"t"}}
		// In each iteration, the group epoch rises while an assignment is being computed in the
		// background.
		for i := range 5 {
			w.heartbeat(steady)
			w.finishWork()
			visitor := &targetMember{id: fmt.Sprint("visitor", i), topics: []string{"t"}}
			w.heartbeat(visitor)
			w.send(visitor, leaveEpoch)
			if len(w.jobs) != 1 {
				t.Fatalf("%s: %d jobs run, want one", kind, len(w.jobs))
			}
			w.runJob(0)
		}
		if len(steady.has) != 6 {
			t.Errorf("%s: the member that stays has %s, want all six partitions", kind, showTasks(steady.has))
		}
	}
}

// joinLargeGroup lets the given number of members join a group. The background job that computes
// the assignment for the first member stays blocked meanwhile.
func (w *targetWorld) joinLargeGroup(size int, topics func(member int) []string) (members []*targetMember) {
	w.holdJobs = true
	for i := range size {
		members = append(members, &targetMember{id: fmt.Sprint(i), topics: topics(i)})
		w.heartbeat(members[i])
	}
	w.take()
	return members
}

func onlyT(int) []string { return []string{"t"} }

func TestALargeTargetIsAJobAndIsStoredInSteps(t *testing.T) {
	const size, partitions = 12, 9000
	for _, failOver := range []bool{false, true} {
		w := newTargetWorld(Consumer)
		w.resize(partitions, "t")
		members := w.joinLargeGroup(size, onlyT)
		if len(w.jobs) != 1 || len(w.group().target) > 0 {
			t.Fatalf("%d jobs run and %d members have a target, want one job and no target", len(w.jobs), len(w.group().target))
		}
		w.runJob(0)
		w.send(members[1], members[1].epoch)
		var first coordinator.Effects[kmsg.Response]
		w.m.Decide(0, w.jobs[0].Run(t.Context()).(Event), w.time(), &first)
		if stored := len(first.Records); stored == 0 || stored > size/2 {
			t.Fatalf("the first step stores %d records, want some of the %d members", stored, size)
		}
		w.jobs = nil
		w.holdJobs = false
		w.carryOut(&first)
		if failOver {
			w.elect()
		}
		w.settle(members, 3)
		if err := w.checkAssigned(members); err != nil {
			t.Errorf("with failover %v: %v", failOver, err)
		}
	}
}

func TestATargetThatWasCutIsCompletedWhenTheLimitIsRaised(t *testing.T) {
	w := newTargetWorld(Consumer)
	w.config.OffsetsTopicMaxBatchSize = 2000
	w.resize(500, "t")
	members := []*targetMember{{id: "a", topics: []string{"t"}}}
	w.settle(members, 2)
	if got := len(members[0].has); got == 0 || got == 500 {
		t.Fatalf("the member has %d partitions, want as many as fit into a record", got)
	}
	w.config.OffsetsTopicMaxBatchSize = 20_000
	w.settle(members, 2)
	if err := w.checkAssigned(members); err != nil {
		t.Error(err)
	}
}

func TestAStreamsMemberGetsNoTaskThatHasEndedDuringTheJob(t *testing.T) {
	w := newTargetWorld(Streams)
	w.config.Cluster.OffloadAll = true
	w.resize(4, "t", "log")
	mb := w.joinLargeGroup(1, onlyT)[0]
	w.resize(0, "t", "log")
	w.resize(2, "t", "log")
	w.runJob(0)
	w.heartbeat(mb)
	if a := w.send(mb, mb.epoch); len(mb.has) != 2 || a.code == kerr.InvalidRequest.Code {
		t.Errorf("the member has %s and is told %q, want the two tasks that exist", showTasks(mb.has), a.text)
	}
}

func TestOnlyTheTopicsOfAChangeAreLookedAt(t *testing.T) {
	const size = 200
	names := make([]string, size)
	for i := range names {
		names[i] = fmt.Sprint("t", i)
	}
	w := newTargetWorld(Consumer)
	w.config.Cluster.OffloadAll = true
	w.resize(1, names...)
	members := w.joinLargeGroup(size, func(i int) []string { return names[i : i+1] })
	if got := *w.topics.reads; got > 3*size {
		t.Errorf("%d members with a topic each joined with %d look-ups, want at most three each", size, got)
	}
	w.releaseJobs()
	w.settle(members, 2)
	w.resize(1, "unrelated")
	*w.topics.reads = 0
	w.settle(members, 1)
	if got := *w.topics.reads; got > 0 {
		t.Errorf("an unrelated topic costs %d look-ups, want none", got)
	}
}

func TestNamesThatDoNotExistAreNotAllLookedUp(t *testing.T) {
	names := []string{"t"}
	for i := range maxNamesLookedUp {
		names = append(names, fmt.Sprint("n", i))
	}
	w := newTargetWorld(Consumer)
	w.resize(1, "t")
	w.joinLargeGroup(1, func(int) []string { return names })
	w.resize(2, "t")
	*w.topics.reads = 0
	epoch := w.group().epoch
	w.ask(Caller{}, &kmsg.ConsumerGroupHeartbeatRequest{Group: "g", MemberID: "0", MemberEpoch: firstEpoch, RebalanceTimeoutMillis: -1})
	if got := *w.topics.reads; got > 10 || w.group().epoch != epoch+1 {
		t.Errorf("a topic grew: %d look-ups and epoch %d, want few and %d", got, w.group().epoch, epoch+1)
	}
}

func TestAMemberThatWaitsForPartitionsDoesNotWalkThem(t *testing.T) {
	allocations := func(partitions int) float64 {
		w := newTargetWorld(Consumer)
		w.resize(partitions, "t")
		members := []*targetMember{{id: "a", topics: []string{"t"}}, {id: "b", topics: []string{"t"}}}
		w.settle(members[:1], 2)
		w.settle(members[1:], 2)
		if state := w.group().members["b"].state; state != unreleased {
			t.Fatalf("the second member is in state %d, want it to wait", state)
		}
		req := &kmsg.ConsumerGroupHeartbeatRequest{Group: "g", MemberID: "b", MemberEpoch: members[1].epoch, RebalanceTimeoutMillis: -1}
		return testing.AllocsPerRun(10, func() {
			w.m.Decide(1, Event{Request: req}, w.time(), &coordinator.Effects[kmsg.Response]{})
		})
	}
	small := allocations(2)
	large := allocations(2000)
	if large > small {
		t.Errorf("a heartbeat allocates %v times with 2,000 partitions and %v times with 2, want the same", large, small)
	}
}
