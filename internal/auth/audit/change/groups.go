package change

import (
	"cmp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// DeletedGroups defines how to audit DeleteGroups.
var DeletedGroups = kind(func(r *Record, req *kmsg.DeleteGroupsRequest) {
	for _, g := range req.Groups {
		r.ask(named("group", g), nil)
	}
}, func(r *Record, resp *kmsg.DeleteGroupsResponse) {
	for _, g := range resp.Groups {
		r.answer(named("group", g.Group), g.ErrorCode, nil)
	}
})

// RemovedMembers defines how to audit LeaveGroup. Only removals by an administrator are recorded,
// not members that leave on their own. An admin request is recognized by several members, by an
// empty member id, or by the reason that Java's admin client sends.
var RemovedMembers = frequent(kind(func(r *Record, req *kmsg.LeaveGroupRequest) {
	byAdmin := func(m kmsg.LeaveGroupRequestMember) bool {
		return m.MemberID == "" || strings.Contains(orEmpty(m.Reason), "by an admin")
	}
	if len(req.Members) < 2 && !slices.ContainsFunc(req.Members, byAdmin) {
		return
	}
	r.group = req.Group
	for _, m := range req.Members {
		r.ask(named("member", cmp.Or(orEmpty(m.InstanceID), m.MemberID)), nil)
	}
}, func(r *Record, resp *kmsg.LeaveGroupResponse) {
	r.refuseRest(resp.ErrorCode)
	for _, m := range resp.Members {
		r.answer(named("member", cmp.Or(orEmpty(m.InstanceID), m.MemberID)), m.ErrorCode, nil)
	}
}))

// ResetOffsets defines how to audit an OffsetCommit request that resets a group's offsets. The
// caller must filter out the ordinary commits of consumers.
var ResetOffsets = frequent(kind(func(r *Record, req *kmsg.OffsetCommitRequest) {
	r.group = req.Group
	for _, t := range req.Topics {
		name := r.topicName(t.Topic, t.TopicID)
		for _, p := range t.Partitions {
			r.ask(partition(name, p.Partition), func(res *resource) { res.number("offset", p.Offset) })
		}
	}
}, func(r *Record, resp *kmsg.OffsetCommitResponse) {
	for _, t := range resp.Topics {
		name := r.topicName(t.Topic, t.TopicID)
		for _, p := range t.Partitions {
			r.answer(partition(name, p.Partition), p.ErrorCode, nil)
		}
	}
}))

// DeletedOffsets defines how to audit OffsetDelete.
var DeletedOffsets = kind(func(r *Record, req *kmsg.OffsetDeleteRequest) {
	r.group = req.Group
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			r.ask(partition(t.Topic, p.Partition), nil)
		}
	}
}, func(r *Record, resp *kmsg.OffsetDeleteResponse) {
	r.refuseRest(resp.ErrorCode)
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			r.answer(partition(t.Topic, p.Partition), cmp.Or(resp.ErrorCode, p.ErrorCode), nil)
		}
	}
})

// ResetShareOffsets defines how to audit AlterShareGroupOffsets.
var ResetShareOffsets = kind(func(r *Record, req *kmsg.AlterShareGroupOffsetsRequest) {
	r.group = req.GroupID
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			r.ask(partition(t.Topic, p.Partition), func(res *resource) { res.number("offset", p.StartOffset) })
		}
	}
}, func(r *Record, resp *kmsg.AlterShareGroupOffsetsResponse) {
	r.refuseRest(resp.ErrorCode)
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			r.answer(partition(t.Topic, p.Partition), cmp.Or(resp.ErrorCode, p.ErrorCode), nil)
		}
	}
})

// DeletedShareOffsets defines how to audit DeleteShareGroupOffsets.
var DeletedShareOffsets = kind(func(r *Record, req *kmsg.DeleteShareGroupOffsetsRequest) {
	r.group = req.GroupID
	for _, t := range req.Topics {
		r.ask(named("topic", t.Topic), nil)
	}
}, func(r *Record, resp *kmsg.DeleteShareGroupOffsetsResponse) {
	r.refuseRest(resp.ErrorCode)
	for _, t := range resp.Topics {
		r.answer(named("topic", t.Topic), cmp.Or(resp.ErrorCode, t.ErrorCode), nil)
	}
})
