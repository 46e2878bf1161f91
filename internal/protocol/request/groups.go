package request

import "github.com/twmb/franz-go/pkg/kmsg"

// maxAssignmentBytes is the size of the largest member assignment that AssignmentOf decodes.
// Assignments come from untrusted clients, and can be many times larger once decoded.
const maxAssignmentBytes = 1 << 20

// AssignmentOf decodes the assignment of a member of a classic consumer group. ok is false if the
// assignment is empty, malformed or larger than 1 MiB.
func AssignmentOf(m kmsg.DescribeGroupsResponseGroupMember) (topics []kmsg.ConsumerMemberAssignmentTopic, ok bool) {
	var a kmsg.ConsumerMemberAssignment
	if len(m.MemberAssignment) > maxAssignmentBytes || a.ReadFrom(m.MemberAssignment) != nil {
		return nil, false
	}
	return a.Topics, true
}
