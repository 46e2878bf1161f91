package group

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator/group/topology"
)

func showEndpoints(list []endpointEntry) string {
	if list == nil {
		return "as before"
	}
	return fmt.Sprint(convert(list, func(e endpointEntry) string {
		partitions := convert(e.ActivePartitions, func(p topicPartitions) string { return fmt.Sprint(p.Topic, p.Partitions) })
		return fmt.Sprint(e.UserEndpoint.Host, partitions)
	}))
}

func TestMembersLearnOfEachChangeOfTheEndpoints(t *testing.T) {
	a := newStreamsApp(t, 2)
	a.setTopic("narrow", 1)
	a.config.Cluster.Defaults.Warmups = 0
	first := &streamThread{id: "a"}
	join := func(host string) {
		req := a.request(&streamThread{id: "a"})
		req.Topology.Subtopologies[0].SourceTopics = []string{"t", "narrow"}
		if host != "" {
			req.UserEndpoint = &kmsg.StreamsGroupHeartbeatRequestUserEndpoint{Host: host}
		}
		answer := answerOf(a.send(req))
		first.epoch = answer.epoch
		first.has = answer.tasks
	}
	expect := func(what, want string) {
		t.Helper()
		a.beat(first)
		if got := showEndpoints(first.answer.PartitionsByUserEndpoint); got != want {
			t.Fatalf("%s: got %s, want %s", what, got, want)
		}
	}
	join("one")
	expect("at first", "[one[t[0 1] narrow[0]]]")
	expect("without a change", "as before")
	a.setTopic("narrow", 2)
	expect("a topic has grown, and no task has moved", "[one[t[0 1] narrow[0 1]]]")
	first.endpoint = &kmsg.StreamsGroupHeartbeatRequestUserEndpoint{Host: "two"}
	expect("another endpoint", "[two[t[0 1] narrow[0 1]]]")
	first.endpoint = nil
	join("")
	expect("a join without an endpoint", "[]")
}

func TestAnEndpointIsListedAnewOnlyWhenItsTasksMove(t *testing.T) {
	a := newStreamsApp(t, 4)
	for _, id := range []string{"a", "b", "c", "d"} {
		a.threads = append(a.threads, &streamThread{id: id, endpoint: &kmsg.StreamsGroupHeartbeatRequestUserEndpoint{Host: id}})
	}
	a.run(5)
	g := a.m.epochGroups["g"]
	before := a.m.endpoints(g)
	a.send(heartbeatOf(Streams, "g", "d", leaveEpoch, nil, nil))
	a.threads = a.threads[:3]
	a.run(5)
	kept, tasks := 0, 0
	for i, entry := range a.m.endpoints(g) {
		tasks += len(entry.ActivePartitions[0].Partitions)
		if &entry.ActivePartitions[0] == &before[i].ActivePartitions[0] {
			kept++
		}
	}
	if kept != 2 || tasks != 4 {
		t.Errorf("%d entries were kept, and the list has %d tasks; want 2 and 4", kept, tasks)
	}
}

func TestATopologyIsPlannedAgainOnlyForItsOwnTopics(t *testing.T) {
	a := newStreamsApp(t, 2, "log")
	a.join("a")
	g := a.m.epochGroups["g"]
	plan := g.soft.plan
	a.setTopic("unrelated", 1)
	a.join("b")
	if a.m.planOf(g) != plan {
		t.Error("an unrelated topic or a new member has led to a new plan")
	}
	a.setTopic("t", 3)
	grown := a.m.planOf(g)
	if grown == plan || a.m.planOf(g) != grown {
		t.Error("a grown source topic has not led to exactly one new plan")
	}
}

func TestAMemberMayNameTasksOfATopicThatHasShrunk(t *testing.T) {
	a := newStreamsApp(t, 3)
	th := a.join("a")
	a.setTopic("t", 0)
	a.setTopic("t", 1)
	a.run(3)
	a.expect("after the topic was created again", th, "[t/0]")
}

func TestStreamsHeartbeatsAboveTheLimitsAreRefused(t *testing.T) {
	type request = kmsg.StreamsGroupHeartbeatRequest
	long := strings.Repeat("x", maxSubtopologyIDBytes+1)
	for want, change := range map[string]func(*request){
		"duplicate entry for subtopology t and partition 1": func(r *request) {
			r.TaskEndOffsets = []kmsg.TaskOffset{{SubtopologyID: "t", Partition: 1}, {SubtopologyID: "t", Partition: 1}}
		},
		"lists 100001 tasks": func(r *request) { r.TaskOffsets = make([]kmsg.TaskOffset, topology.MaxTasks+1) },
		"lists 100002 tasks": func(r *request) { r.ActiveTasks = []kmsg.TaskIDs{{Partitions: make([]int32, topology.MaxTasks+2)}} },
		"has 256 bytes":      func(r *request) { r.Topology.Subtopologies[0].SubtopologyID = long },
		"has 257 bytes":      func(r *request) { r.WarmupTasks = []kmsg.TaskIDs{{SubtopologyID: long + "x"}} },
		"has 258 bytes":      func(r *request) { r.TaskOffsets = []kmsg.TaskOffset{{SubtopologyID: long + "xx"}} },
		"has 259 bytes":      func(r *request) { r.TaskEndOffsets = []kmsg.TaskOffset{{SubtopologyID: long + "xxx"}} },
	} {
		a := newStreamsApp(t, 2)
		req := a.request(&streamThread{id: "a"})
		change(req)
		answer := answerOf(a.send(req))
		if answer.code != kerr.InvalidRequest.Code || !strings.Contains(answer.text, want) || len(a.log) > 0 {
			t.Errorf("got %+v and %d records, want INVALID_REQUEST with %q and none", answer, len(a.log), want)
		}
	}
}
