package doctor

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Any consumer can send a huge group assignment. The doctor must not decode it, because the web
// console runs the doctor inside a broker, whose memory the decoding would use.
func TestOversizedAssignmentIsNotDecoded(t *testing.T) {
	for topics, want := range map[int]bool{1: true, 200_000: false} {
		assignment := kmsg.ConsumerMemberAssignment{Topics: make([]kmsg.ConsumerMemberAssignmentTopic, topics)}
		members := []kmsg.DescribeGroupsResponseGroupMember{{MemberAssignment: assignment.AppendTo(nil)}}
		if got := assignedTopics(members) != nil; got != want {
			t.Errorf("assignment of %d topics: got decoded=%t, want %t", topics, got, want)
		}
	}
}
