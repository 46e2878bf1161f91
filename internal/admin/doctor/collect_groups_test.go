package doctor

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Any consumer can send a huge group assignment. `gregor doctor` must not decode it. The web
// console runs the same code inside a broker, which could run out of memory.
func TestOversizedAssignmentIsNotDecoded(t *testing.T) {
	for topics, want := range map[int]bool{1: true, 200_000: false} {
		assignment := kmsg.ConsumerMemberAssignment{Topics: make([]kmsg.ConsumerMemberAssignmentTopic, topics)}
		members := []kmsg.DescribeGroupsResponseGroupMember{{MemberAssignment: assignment.AppendTo(nil)}}
		if got := assignedTopics(members) != nil; got != want {
			t.Errorf("assignment of %d topics: got decoded=%t, want %t", topics, got, want)
		}
	}
}
