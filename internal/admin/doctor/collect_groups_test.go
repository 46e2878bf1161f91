package doctor

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The console runs the doctor inside a broker, and any consumer can choose its group's assignment.
func TestOversizedAssignmentIsNotDecoded(t *testing.T) {
	for topics, want := range map[int]bool{1: true, 200_000: false} {
		assignment := kmsg.ConsumerMemberAssignment{Topics: make([]kmsg.ConsumerMemberAssignmentTopic, topics)}
		members := []kmsg.DescribeGroupsResponseGroupMember{{MemberAssignment: assignment.AppendTo(nil)}}
		if got := assignedTopics(members) != nil; got != want {
			t.Errorf("assignment of %d topics: got decoded=%t, want %t", topics, got, want)
		}
	}
}
