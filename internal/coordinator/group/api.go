package group

import (
	"crypto/rand"
	"fmt"

	"gregor/internal/coordinator"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ask submits a request to the shard that coordinates the group, and passes the response to done.
// If the shard returns an error, for example because it is loading, fail builds the error response.
func ask[R kmsg.Response](s *Service, group string, e Event, done func(R), fail func(*kerr.Error) R) {
	e.Group = group
	s.runtime.Submit(s.PartitionFor(group), e, func(r kmsg.Response, err error) {
		if err != nil {
			done(fail(coordinator.Code(err)))
			return
		}
		done(r.(R))
	})
}

// JoinGroup handles a JoinGroup request, including assigned member ids (KIP-394) and static members
// (KIP-345). It calls done when the member has joined a generation or is refused.
func (s *Service) JoinGroup(c Caller, req *kmsg.JoinGroupRequest, done func(*kmsg.JoinGroupResponse)) {
	// Copy the id, so that the closure below does not keep req alive during the rebalance.
	memberID := req.MemberID
	refuse := func(err *kerr.Error) *kmsg.JoinGroupResponse {
		r := kmsg.NewPtrJoinGroupResponse()
		r.ErrorCode, r.Generation, r.MemberID = err.Code, noGeneration, memberID
		return r
	}
	config := s.config()
	switch {
	case req.Group == "":
		done(refuse(kerr.InvalidGroupID))
		return
	case req.SessionTimeoutMillis < config.MinSessionTimeoutMs, req.SessionTimeoutMillis > config.MaxSessionTimeoutMs:
		done(refuse(kerr.InvalidSessionTimeout))
		return
	case !memberIDFits(c, req), len(req.Protocols) > maxProtocols:
		done(refuse(kerr.InvalidRequest))
		return
	}
	if c.Version == 0 || req.RebalanceTimeoutMillis < 0 {
		req.RebalanceTimeoutMillis = req.SessionTimeoutMillis
	}
	e := Event{Caller: c, Request: req}
	if req.MemberID == "" {
		e.NewMemberID = randomUUID()
	}
	ask(s, req.Group, e, done, refuse)
}

// memberIDFits reports whether the id that a new member would get is short enough. The group's
// record in __consumer_offsets stores the id's length as an int16. A longer id would make the
// record unreadable for both gregor and Apache Kafka.
func memberIDFits(c Caller, req *kmsg.JoinGroupRequest) bool {
	const uuid, limit = 36, 1<<15 - 1
	prefix := c.ClientID
	if req.InstanceID != nil {
		prefix = *req.InstanceID
	}
	return req.MemberID != "" || len(prefix)+len("-")+uuid <= limit
}

// randomUUID returns a version 4 UUID. Kafka's member ids end with one.
func randomUUID() string {
	var u [16]byte
	rand.Read(u[:]) // never fails
	u[6] = u[6]&0x0f | 0x40
	u[8] = u[8]&0x3f | 0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", u[0:4], u[4:6], u[6:8], u[8:10], u[10:])
}

// SyncGroup handles a SyncGroup request. The response waits until the group leader has sent the
// assignment, and the assignment is committed to __consumer_offsets.
func (s *Service) SyncGroup(c Caller, req *kmsg.SyncGroupRequest, done func(*kmsg.SyncGroupResponse)) {
	refuse := func(err *kerr.Error) *kmsg.SyncGroupResponse {
		r := kmsg.NewPtrSyncGroupResponse()
		r.ErrorCode = err.Code
		return r
	}
	switch {
	case req.Group == "":
		done(refuse(kerr.InvalidGroupID))
	case c.Version >= 5 && (req.ProtocolType == nil || req.Protocol == nil):
		done(refuse(kerr.InconsistentGroupProtocol)) // both fields are required from version 5 on (KIP-559)
	default:
		ask(s, req.Group, Event{Caller: c, Request: req}, done, refuse)
	}
}

// Heartbeat renews the session of a member. It also succeeds while the coordinator is loading the
// group from __consumer_offsets, because all session timeouts start afresh after that.
func (s *Service) Heartbeat(c Caller, req *kmsg.HeartbeatRequest, done func(*kmsg.HeartbeatResponse)) {
	refuse := func(err *kerr.Error) *kmsg.HeartbeatResponse {
		r := kmsg.NewPtrHeartbeatResponse()
		if err != kerr.CoordinatorLoadInProgress {
			r.ErrorCode = err.Code
		}
		return r
	}
	if req.Group == "" {
		done(refuse(kerr.InvalidGroupID))
		return
	}
	ask(s, req.Group, Event{Caller: c, Request: req}, done, refuse)
}

// leaveBatchFrom is the first version of LeaveGroup with a list of members.
const leaveBatchFrom = 3

// LeaveGroup handles a LeaveGroup request, which removes the listed members from their group.
func (s *Service) LeaveGroup(c Caller, req *kmsg.LeaveGroupRequest, done func(*kmsg.LeaveGroupResponse)) {
	refuse := func(err *kerr.Error) *kmsg.LeaveGroupResponse {
		r := kmsg.NewPtrLeaveGroupResponse()
		r.ErrorCode = err.Code
		return r
	}
	if req.Group == "" {
		done(refuse(kerr.InvalidGroupID))
		return
	}
	reply := done
	if c.Version < leaveBatchFrom {
		one := kmsg.NewLeaveGroupRequestMember()
		one.MemberID = req.MemberID
		req.Members = []kmsg.LeaveGroupRequestMember{one}
		reply = func(r *kmsg.LeaveGroupResponse) {
			if len(r.Members) == 1 {
				r.ErrorCode, r.Members = r.Members[0].ErrorCode, nil
			}
			done(r)
		}
	}
	ask(s, req.Group, Event{Caller: c, Request: req}, reply, refuse)
}

// OffsetCommit handles an OffsetCommit request. Each topic in req must exist, and have both its
// name and its id set.
func (s *Service) OffsetCommit(c Caller, req *kmsg.OffsetCommitRequest, done func(*kmsg.OffsetCommitResponse)) {
	ask(s, req.Group, Event{Caller: c, Request: req}, done, func(err *kerr.Error) *kmsg.OffsetCommitResponse {
		return refuseCommit(req, err)
	})
}

// OffsetDelete deletes offsets of topics that the group does not subscribe to.
func (s *Service) OffsetDelete(c Caller, req *kmsg.OffsetDeleteRequest, done func(*kmsg.OffsetDeleteResponse)) {
	refuse := func(err *kerr.Error) *kmsg.OffsetDeleteResponse {
		r := kmsg.NewPtrOffsetDeleteResponse()
		r.ErrorCode = err.Code
		return r
	}
	if req.Group == "" {
		done(refuse(kerr.InvalidGroupID))
		return
	}
	ask(s, req.Group, Event{Caller: c, Request: req}, done, refuse)
}
