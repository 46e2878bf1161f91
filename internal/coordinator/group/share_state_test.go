package group

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator"
	"gregor/internal/coordinator/records"
	"gregor/internal/metadata"
)

// workFor submits a client request to the group coordinator. It returns the resulting Work: the
// requests that the broker must now send to the share coordinator.
func (w *world) workFor(req kmsg.Request) Work {
	w.token++
	var out coordinator.Effects[kmsg.Response]
	w.m.Decide(w.token, Event{Caller: Caller{Version: 1}, Request: req}, w.time(), &out)
	var work Work
	switch reply := out.Replies[0].Body.(type) {
	case withWork:
		work = reply.work
	case deletion:
		work = reply.work[0]
	}
	w.carryOut(&out)
	return work
}

// shareBeat sends a heartbeat of a member of the share group g, which reads the topic t.
func (w *world) shareBeat(member string) Work {
	epoch := int32(joinEpoch)
	if g := w.m.epochGroups["g"]; g != nil && g.members[member] != nil {
		epoch = g.members[member].epoch
	}
	return w.workFor(heartbeatOf(Share, "g", member, epoch, []string{"t"}, nil))
}

func (w *world) shareLeave(member string) {
	w.workFor(heartbeatOf(Share, "g", member, leaveEpoch, nil, nil))
}

func (w *world) finishWork(work Work) {
	w.token++
	w.decide(Event{Finished: &work})
}

// sharingWorld returns a world with a share group whose members are assigned all partitions of the
// topic "t".
func sharingWorld(partitions int, members ...string) *world {
	w := newWorld()
	w.setTopic("t", partitions)
	for range 2 {
		for _, member := range members {
			w.finishWork(w.shareBeat(member))
		}
	}
	return w
}

// showWork formats the share state requests in w. For example, "reset t/0@5" resets partition 0 of
// topic t to offset 5.
func showWork(w Work) string {
	var parts []string
	add := func(verb string, list []SharePartition) {
		if len(list) > 0 {
			parts = append(parts, verb)
		}
		for _, p := range list {
			text := fmt.Sprint(p.Topic, "/", p.Partition)
			if p.StartOffset != noStartOffset {
				text += fmt.Sprint("@", p.StartOffset)
			}
			parts = append(parts, text)
		}
	}
	add("delete", w.Delete)
	if w.Reset {
		add("reset", w.Initialize)
	} else {
		add("initialize", w.Initialize)
	}
	add("check", w.Check)
	return strings.Join(parts, " ")
}

func wantWork(t *testing.T, got Work, want string) Work {
	t.Helper()
	if showWork(got) != want {
		t.Fatalf("the work is %q, want %q", showWork(got), want)
	}
	return got
}

func wantShared(t *testing.T, w *world, member, want string) {
	t.Helper()
	w.shareBeat(member)
	if got := showTasks(w.m.epochGroups["g"].members[member].assigned); got != want {
		t.Fatalf("%s has %s, want %s", member, got, want)
	}
}

func resetOf(partitionsAndOffsets ...int) *kmsg.AlterShareGroupOffsetsRequest {
	topic := kmsg.AlterShareGroupOffsetsRequestTopic{Topic: "t"}
	for i := 0; i < len(partitionsAndOffsets); i += 2 {
		topic.Partitions = append(topic.Partitions, kmsg.AlterShareGroupOffsetsRequestTopicPartition{
			Partition: int32(partitionsAndOffsets[i]), StartOffset: int64(partitionsAndOffsets[i+1]),
		})
	}
	return &kmsg.AlterShareGroupOffsetsRequest{GroupID: "g", Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{topic}}
}

// Each case is a ShareGroupStatePartitionMetadata record that Apache Kafka can leave behind, for
// example after a failed offset reset. Starting from that record, a member must be assigned all
// partitions. Share state that is in use must not be deleted or initialized again.
func TestShareGroupContinuesFromEveryLedgerOfKafka(t *testing.T) {
	of := func(topic string, partitions ...int32) []records.NamedPartitions {
		return []records.NamedPartitions{{TopicID: idOf(topic), Name: "<UNKNOWN>", Partitions: partitions}}
	}
	deleting := []records.NamedTopic{{TopicID: idOf("t"), Name: "t"}}
	for name, c := range map[string]struct {
		ledger records.ShareTopics
		want   string
	}{
		"failed reset":                  {records.ShareTopics{Initializing: of("t", 1, 0), Initialized: of("t", 1, 0)}, "check t/0 t/1"},
		"failed reset of a grown topic": {records.ShareTopics{Initializing: of("t", 0, 1), Initialized: of("t", 0)}, "initialize t/1@0"},
		"failed first reset":            {records.ShareTopics{Initializing: of("t", 1)}, "initialize t/0@0 t/1@0"},
		"reset of one partition":        {records.ShareTopics{Initialized: of("t", 1)}, "initialize t/0@0"},
		"reset of a negative partition": {records.ShareTopics{Initializing: of("t", -1), Initialized: of("t", 0, 1, -1)}, "check t/0 t/1"},
		"failed reset of another topic": {records.ShareTopics{Initializing: of("u", 0), Initialized: of("t", 0, 1)}, "check t/0 t/1"},
		"topic that is gone":            {records.ShareTopics{Initializing: of("gone", 0), Initialized: of("t", 0, 1)}, "check t/0 t/1"},
		"failed deletion":               {records.ShareTopics{Deleting: deleting}, "delete t/0 t/1"},
		"failed reset and deletion":     {records.ShareTopics{Initializing: of("t", 0), Deleting: deleting}, "delete t/0 t/1"},
		"initialized during a deletion": {records.ShareTopics{Initialized: of("t", 0, 1), Deleting: deleting}, "check t/0 t/1"},
		"failed initialization":         {records.ShareTopics{}, "initialize t/0 t/1"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld()
			w.setTopic("u", 1)
			c.ledger.Group = "g"
			// Write no group epoch record. A group that was created by an offset reset has none.
			w.log = append(w.log, records.Encode(&c.ledger))
			w.elect()
			w.finishWork(wantWork(t, w.shareBeat("a"), c.want))
			w.finishWork(w.shareBeat("a"))
			wantShared(t, w, "a", "[t/0 t/1]")
			wantWork(t, w.shareBeat("a"), "")
		})
	}
}

// Partitions are added to a topic that a share group consumes. They must be initialized at offset 0
// and assigned, even if a failover or another disturbance comes before the next heartbeat.
func TestNewPartitionsGetState(t *testing.T) {
	for name, between := range map[string]func(*world){
		"nothing":  func(*world) {},
		"a leave":  func(w *world) { w.shareLeave("b") },
		"expiry":   func(w *world) { w.pass(60_000) },
		"failover": (*world).elect,
		"refusal":  func(w *world) { w.workFor(heartbeatOf(Share, "g", "a", 99, nil, nil)) },
		"lost work": func(w *world) {
			w.shareBeat("b")
			w.pass(30_000)
		},
		"failed work": func(w *world) {
			w.shareBeat("b")
			w.finishWork(Work{Group: "g", Error: "down"})
			w.pass(retryAfterMs)
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := sharingWorld(2, "a", "b")
			w.setTopic("t", 4)
			between(w)
			w.finishWork(wantWork(t, w.shareBeat("a"), "initialize t/2@0 t/3@0"))
			w.shareLeave("b")
			wantShared(t, w, "a", "[t/0 t/1 t/2 t/3]")
		})
	}
}

// When a share group first subscribes to a topic, all partitions start according to
// share.auto.offset.reset. That must hold even if the initialization partly fails, the coordinator
// fails over, or partitions are added meanwhile.
func TestNewTopicStaysNewUntilAllPartitionsHaveState(t *testing.T) {
	w := newWorld()
	work := wantWork(t, w.shareBeat("a"), "initialize t/0 t/1")
	work.Initialize = work.Initialize[:1]
	w.finishWork(work)
	wantWork(t, w.shareBeat("a"), "initialize t/0 t/1")
	w.elect()
	work = wantWork(t, w.shareBeat("a"), "initialize t/0 t/1")
	w.setTopic("t", 3)
	w.finishWork(work)
	w.finishWork(wantWork(t, w.shareBeat("a"), "initialize t/0 t/1 t/2"))
	wantShared(t, w, "a", "[t/0 t/1 t/2]")
}

func TestPartitionThatLostItsStateGetsItAgain(t *testing.T) {
	w := sharingWorld(2, "a")
	for range stateCheckIntervalMs/30_000 - 1 {
		w.pass(30_000)
		wantWork(t, w.shareBeat("a"), "")
	}
	w.pass(30_000)
	check := wantWork(t, w.shareBeat("a"), "check t/0 t/1")
	check.Missing = check.Check[1:]

	// A new member raises the group epoch before the answer "state is missing" arrives. That stale
	// answer must be ignored, because the state may have been deleted on purpose.
	w.shareBeat("b")
	w.finishWork(check)
	check.StateEpoch = wantWork(t, w.shareBeat("a"), "check t/0 t/1").StateEpoch

	w.finishWork(check)
	w.finishWork(wantWork(t, w.shareBeat("a"), "initialize t/1@0"))
	w.shareLeave("b")
	wantShared(t, w, "a", "[t/0 t/1]")
}

func TestDeletionThatEndsLateCausesACheck(t *testing.T) {
	w := sharingWorld(2, "a")
	w.shareLeave("a")
	req := &kmsg.DeleteShareGroupOffsetsRequest{GroupID: "g", Topics: []kmsg.DeleteShareGroupOffsetsRequestTopic{{Topic: "t"}}}
	late := wantWork(t, w.workFor(req), "delete t/0 t/1")
	w.finishWork(w.workFor(req))
	w.finishWork(wantWork(t, w.shareBeat("a"), "initialize t/0 t/1"))
	wantWork(t, w.shareBeat("a"), "")
	w.finishWork(late)
	wantWork(t, w.shareBeat("a"), "check t/0 t/1")
}

func TestResetReplacesOnlyADeletionThatIsNotOnItsWay(t *testing.T) {
	w := sharingWorld(2, "a")
	w.shareLeave("a")
	wantWork(t, w.workFor(&kmsg.DeleteGroupsRequest{Groups: []string{"g"}}), "delete t/0 t/1")
	wantWork(t, w.workFor(resetOf(0, 5)), "")
	w.elect()
	w.finishWork(wantWork(t, w.workFor(resetOf(0, 5, 0, 7)), "delete t/1 reset t/0@7"))
	wantWork(t, w.shareBeat("a"), "initialize t/1@0")
}

func TestGroupSkipsToTheEpochOfLeftoverState(t *testing.T) {
	w := newWorld()
	fenced := w.workFor(resetOf(0, 5))
	w.finishWork(Work{Group: "g", StateEpoch: fenced.StateEpoch, Error: "fenced", FoundEpoch: 500})
	if got := w.workFor(resetOf(0, 5)).StateEpoch; got != 501 {
		t.Errorf("the second reset has the epoch %d, want 501", got)
	}
}

// countedTopics counts how often a topic is looked up.
type countedTopics struct {
	topicSizes
	lookups *int
}

func (c countedTopics) Topic(name string) *metadata.Topic {
	*c.lookups++
	return c.topicSizes.Topic(name)
}

func (c countedTopics) TopicByID(id metadata.UUID) *metadata.Topic {
	*c.lookups++
	return c.topicSizes.TopicByID(id)
}

func TestHeartbeatLeavesTheLedgerAloneUnlessSomethingIsToDo(t *testing.T) {
	for name, prepare := range map[string]func(*world){
		"an unrelated topic": func(w *world) { w.setTopic("other", 1) },
		"work on its way": func(w *world) {
			w.setTopic("t", 3)
			w.shareBeat("a")
			w.shareBeat("a")
		},
	} {
		w := sharingWorld(2, "a")
		w.shareBeat("a")
		prepare(w)
		lookups := 0
		w.config.Cluster.Topics = countedTopics{w.config.Cluster.Topics.(topicSizes), &lookups}
		w.shareBeat("a")
		if lookups > 0 {
			t.Errorf("after %s a heartbeat looks up %d topics, want none", name, lookups)
		}
	}
}

// The coordinator asks whether a share group's partitions have stored state. Before the answer
// "missing" arrives, the group is deleted and recreated, and reaches the same epoch again. The
// stale answer must not make the new group start at offset 0, because the state was deleted on
// purpose.
func TestCheckOfADeletedGroupIsIgnored(t *testing.T) {
	w := sharingWorld(2, "a")
	w.elect()
	late := wantWork(t, w.shareBeat("a"), "check t/0 t/1")
	late.Missing = late.Check
	w.shareLeave("a")
	deletion := &kmsg.DeleteGroupsRequest{Groups: []string{"g"}}
	w.finishWork(w.workFor(deletion))
	w.token++
	w.decide(Event{Request: deletion})

	w.finishWork(wantWork(t, w.shareBeat("a"), "initialize t/0 t/1"))
	wantShared(t, w, "a", "[t/0 t/1]")
	if got := w.m.epochGroups["g"].epoch; got != late.StateEpoch {
		t.Fatalf("the new group has the epoch %d, want that of the check, %d", got, late.StateEpoch)
	}
	w.finishWork(late)
	wantWork(t, w.shareBeat("a"), "check t/0 t/1")
}

// Deleting a share group's state fails for one partition of a topic. The deletion must be retried
// before the topic is initialized again. Otherwise that partition would resume from its old offset.
func TestDeletionThatFailsInPartIsRepeated(t *testing.T) {
	w := sharingWorld(2, "a")
	w.shareLeave("a")
	work := wantWork(t, w.workFor(&kmsg.DeleteGroupsRequest{Groups: []string{"g"}}), "delete t/0 t/1")
	work.Delete = work.Delete[:1]
	work.Error = "down"
	w.finishWork(work)
	w.pass(retryAfterMs)
	w.finishWork(wantWork(t, w.shareBeat("a"), "delete t/0 t/1"))
	wantWork(t, w.shareBeat("a"), "initialize t/0 t/1")
}
