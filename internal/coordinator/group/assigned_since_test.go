package group

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestAClassicPartitionKeepsItsTimeWhileItsTopicIsSubscribed(t *testing.T) {
	var previous *stored
	for i, step := range []struct {
		topic      string
		partitions []int32
		want       [2]int64
	}{
		{"t", []int32{0}, [2]int64{1, 0}},
		{"t", nil, [2]int64{1, 0}},
		{"t", []int32{1, 0}, [2]int64{1, 3}},
		{"other", []int32{0}, [2]int64{0, 0}},
		{"t", []int32{0, 1}, [2]int64{5, 5}},
	} {
		topics := []kmsg.ConsumerMemberAssignmentTopic{{Topic: step.topic, Partitions: step.partitions}}
		s := &stored{protocolType: consumerProtocolType, timestampMs: int64(i + 1), members: []storedMember{{
			subscription: (&kmsg.ConsumerMemberMetadata{Topics: []string{step.topic}}).AppendTo(nil),
			assignment:   (&kmsg.ConsumerMemberAssignment{Topics: topics}).AppendTo(nil),
		}}}
		s.noteAssignments(previous)
		previous = s
		since := s.assigned["t"].since
		if got := [2]int64{since.of(0), since.of(1)}; got != step.want {
			t.Errorf("generation %d: got the times %v, want %v", i+1, got, step.want)
		}
	}
}

func TestAStreamsPartitionKeepsItsTimeUntilTheGroupIsEmpty(t *testing.T) {
	a := newStreamsApp(t, 2)
	join := func(id string) int64 {
		a.threads = append(a.threads, &streamThread{id: id})
		a.run(5)
		return a.m.assignedTimes("t", a.m.assignedTopics("g")["t"])[1]
	}
	first := join("a")
	second := join("b")
	for _, thread := range a.threads {
		req := a.request(thread)
		req.MemberEpoch = leaveEpoch
		a.send(req)
	}
	a.threads = nil
	if third := join("c"); first == 0 || second != first || third <= first {
		t.Errorf("got the times %d, %d and %d, want only the last to be later", first, second, third)
	}
}

func TestMadeUpTopicsOfAnAssignmentTakeNoMemoryInAScrape(t *testing.T) {
	w := newStreamsApp(t, 1)
	w.join("a")
	var assignment kmsg.ConsumerMemberAssignment
	for i := range 10_000 {
		assignment.Topics = append(assignment.Topics, kmsg.ConsumerMemberAssignmentTopic{Topic: fmt.Sprint(i), Partitions: []int32{0}})
	}
	members := []storedMember{{assignment: assignment.AppendTo(nil)}}
	w.m.applyGroup("classic", &stored{protocolType: consumerProtocolType, timestampMs: 1, members: members})
	fetch := offsetFetch{Machine: w.m}
	if got := testing.AllocsPerRun(5, func() { fetch.withTimes("classic", nil) }); got > 1000 {
		t.Errorf("got %v allocations, want far fewer than topics", got)
	}
}
