package group

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator"
)

// maxLoggedLeaves limits how many members of one LeaveGroup request are logged. Writing a log line
// takes longer than removing the member.
const maxLoggedLeaves = 100

// leaveGroup handles LeaveGroup, and replies with a result for each member. The Service has already
// converted the single member of versions before 3 to a list.
func (m *Machine) leaveGroup(t coordinator.Token, req *kmsg.LeaveGroupRequest) {
	if g := m.epochGroups[req.Group]; g != nil && g.kind == Consumer {
		m.out.Reply(t, m.leaveAsClassic(g, req))
		return
	}
	r := kmsg.NewPtrLeaveGroupResponse()
	g := m.groups[req.Group]
	left := 0
	for i := range req.Members {
		who := &req.Members[i]
		rm := kmsg.NewLeaveGroupResponseMember()
		rm.MemberID, rm.InstanceID = who.MemberID, who.InstanceID
		if err := m.leave(g, who, left < maxLoggedLeaves); err != nil {
			rm.ErrorCode = err.Code
		} else {
			left++
		}
		r.Members = append(r.Members, rm)
	}
	if left > maxLoggedLeaves {
		m.logger.Info("more members left the group", "group", g.id, "members", left-maxLoggedLeaves)
	}
	if left > 0 {
		switch g.live.state {
		case Stable, CompletingRebalance:
			m.prepareRebalance(g, "members left")
		case PreparingRebalance:
			m.completeIfRebalanced(g)
		}
	}
	m.out.Reply(t, r)
}

func (m *Machine) leave(g *group, who *kmsg.LeaveGroupRequestMember, logged bool) *kerr.Error {
	if g == nil {
		return kerr.UnknownMemberID
	}
	l, id := g.live, who.MemberID
	if l.pendingIDs[id] != nil {
		m.removePendingID(g, id)
		return nil
	}
	if id == "" && who.InstanceID != nil {
		// An administrator can remove a static member without knowing its id.
		id = l.static[*who.InstanceID]
	}
	mb, err := l.member(id, who.InstanceID)
	if err != nil {
		return err
	}
	m.failJoin(g, mb, "", kerr.UnknownMemberID)
	m.failSync(mb, kerr.UnknownMemberID)
	m.timers.cancel(&mb.heartbeat)
	l.remove(mb)
	if logged {
		m.logger.Info("member left the group", "group", g.id, "member", id, "reason", reasonOf(who.Reason))
	}
	return nil
}
