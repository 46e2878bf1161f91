package group

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator"
)

func (m *Machine) heartbeat(t coordinator.Token, req *kmsg.HeartbeatRequest) {
	r := kmsg.NewPtrHeartbeatResponse()
	if err := m.checkHeartbeat(req); err != nil {
		r.ErrorCode = err.Code
	}
	m.out.ReplyNow(t, r)
}

func (m *Machine) checkHeartbeat(req *kmsg.HeartbeatRequest) *kerr.Error {
	if g := m.epochGroups[req.Group]; g != nil {
		return m.heartbeatAsClassic(g, req)
	}
	g := m.groups[req.Group]
	if g == nil {
		return kerr.UnknownMemberID
	}
	mb, err := g.live.member(req.MemberID, req.InstanceID)
	if err != nil {
		return err
	}
	if req.Generation != g.live.generation {
		return kerr.IllegalGeneration
	}
	m.expectHeartbeat(g, mb, int64(mb.sessionTimeoutMs))
	if g.live.state == PreparingRebalance {
		return kerr.RebalanceInProgress
	}
	return nil
}

// expectHeartbeat sets the heartbeat deadline of a member to timeoutMs from now.
func (m *Machine) expectHeartbeat(g *group, mb *member, timeoutMs int64) {
	t := &mb.heartbeat
	if t.fire == nil {
		t.fire = func() { m.heartbeatExpired(g, mb) }
	}
	m.timers.schedule(t, m.now+timeoutMs, nil)
}

// heartbeatExpired is called when the heartbeat deadline of a member has passed.
func (m *Machine) heartbeatExpired(g *group, mb *member) {
	if mb.needsNoHeartbeat() {
		// The member is waiting for a JoinGroup or SyncGroup response, and gets a new deadline with
		// it.
		return
	}
	m.failJoin(g, mb, "", kerr.UnknownMemberID)
	g.live.remove(mb)
	m.afterRemoval(g, "member "+mb.id+" sent no heartbeat within its session timeout")
}

// afterRemoval rebalances the remaining members after a member was removed from the group.
func (m *Machine) afterRemoval(g *group, reason string) {
	switch g.live.state {
	case Stable, CompletingRebalance:
		m.prepareRebalance(g, reason)
	case PreparingRebalance:
		m.completeIfAllJoined(g)
	}
}
