package group

import (
	"bytes"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator"
)

const (
	// newMemberTimeoutMs limits how long the JoinGroup of a new member may wait (Kafka's
	// NewMemberJoinTimeoutMs). A new member cannot send heartbeats yet, so only this timeout
	// removes it if its client has gone.
	newMemberTimeoutMs = 5 * 60 * 1000
	// memberIDRequiredFrom is the first version of JoinGroup in which a new member must repeat its
	// request with the id that it was assigned (KIP-394). A client that gives up after the first
	// request thus leaves no member behind.
	memberIDRequiredFrom = 4
	// skipAssignmentFrom is the first version of JoinGroup that can tell the group's leader not to
	// assign partitions (KIP-814). This keeps the assignment unchanged when a static leader
	// restarts. In older versions, the response names the member's previous id as the leader, so
	// that the member does not know that it leads.
	skipAssignmentFrom = 9
	// maxProtocols limits the protocols that a member may offer. Real clients offer only a few. The
	// group stores the list, so a huge list would slow down every later request that searches it.
	maxProtocols = 1000
	// noGeneration is the generation in an error response.
	noGeneration = -1
)

func (m *Machine) refuseJoin(t coordinator.Token, memberID string, err *kerr.Error) {
	r := kmsg.NewPtrJoinGroupResponse()
	r.ErrorCode = err.Code
	r.Generation = noGeneration
	r.MemberID = memberID
	m.out.ReplyNow(t, r)
}

// joinResponse returns the response that tells a member about the current generation.
func (l *live) joinResponse(memberID string) *kmsg.JoinGroupResponse {
	r := kmsg.NewPtrJoinGroupResponse()
	r.MemberID = memberID
	r.Generation = l.generation
	if l.protocolType != "" {
		r.ProtocolType = &l.protocolType
	}
	r.Protocol = l.protocol
	r.LeaderID = l.leader
	return r
}

// memberList returns the list of members for the group leader's JoinGroup response.
func (l *live) memberList() []kmsg.JoinGroupResponseMember {
	ms := make([]kmsg.JoinGroupResponseMember, len(l.members))
	for i, mb := range l.order {
		ms[i] = kmsg.NewJoinGroupResponseMember()
		ms[i].MemberID = mb.id
		ms[i].InstanceID = mb.instanceID
		ms[i].ProtocolMetadata = mb.metadata(*l.protocol)
	}
	return ms
}

// readProtocols copies the protocols of a request. It ignores duplicate names.
func readProtocols(offered []kmsg.JoinGroupRequestProtocol) []protocol {
	ps := make([]protocol, 0, len(offered))
	seen := make(map[string]struct{}, len(offered))
	for i := range offered {
		if _, twice := seen[offered[i].Name]; !twice {
			seen[offered[i].Name] = struct{}{}
			ps = append(ps, protocol{offered[i].Name, bytes.Clone(offered[i].Metadata)})
		}
	}
	return ps
}

// joinAttempt is a JoinGroup request that is being handled.
type joinAttempt struct {
	token     coordinator.Token
	caller    Caller
	req       *kmsg.JoinGroupRequest
	protocols []protocol
	newID     string // random part of the member id, if the request has no id
}

func (m *Machine) joinGroup(t coordinator.Token, c Caller, req *kmsg.JoinGroupRequest, newID string) {
	j := &joinAttempt{token: t, caller: c, req: req, protocols: readProtocols(req.Protocols), newID: newID}
	switch e := m.epochGroups[req.Group]; {
	case e == nil:
	case e.kind == Consumer && len(e.members) > 0:
		m.joinAsClassic(e, j)
		return
	case e.kind == Share || len(e.members) > 0:
		m.refuseJoin(t, "", kerr.InconsistentGroupProtocol)
		return
	}
	g, emptied := m.groups[req.Group], m.epochGroups[req.Group]
	// The group id may belong to an empty group of another type. A classic JoinGroup then replaces
	// that group. Validate the request first, so that an invalid request does not erase the old
	// group.
	//
	// If no group has this id, the protocols are checked only after the group is created. As in
	// Kafka, a request without a protocol then leaves an empty group behind.
	switch {
	case req.MemberID != "" && (g == nil || emptied != nil):
		m.refuseJoin(t, req.MemberID, kerr.UnknownMemberID)
		return
	case emptied != nil && !newLive(m.wallMs).supports(req.ProtocolType, j.protocols):
		m.refuseJoin(t, req.MemberID, kerr.InconsistentGroupProtocol)
		return
	case emptied != nil:
		m.eraseGroup(emptied) // the group continues as a classic group, and keeps its offsets
	}
	isNew := g == nil
	before := len(m.out.Records)
	if isNew {
		g = m.create(req.Group)
	}
	switch {
	case !g.live.accepts(req.MemberID, m.config().MaxSize):
		m.refuseJoin(t, "", kerr.GroupMaxSizeReached)
		m.removeMemberOrPending(g, req.MemberID)
		// The rebalance may have been waiting only for the member just removed, so try to complete
		// it now. Kafka waits for the rebalance timeout instead.
		m.completeIfRebalanced(g)
	case !g.live.supports(req.ProtocolType, j.protocols):
		m.refuseJoin(t, req.MemberID, kerr.InconsistentGroupProtocol)
	case req.MemberID == "":
		m.joinNew(g, j)
	default:
		m.joinAgain(g, j)
	}
	if isNew && len(m.out.Records) == before {
		// Write the new group to the log, so that it still exists and is listed after a failover.
		m.out.Append(groupRecord(g.id, newLive(m.wallMs)))
	}
}

// accepts reports whether group.max.size leaves room for the member. During a rebalance, only the
// members that have already sent JoinGroup count. So an oversized group loses the members that
// rejoin last.
func (l *live) accepts(memberID string, maxSize int) bool {
	mb := l.members[memberID]
	switch l.state {
	case PreparingRebalance:
		return mb != nil && mb.awaitsJoin() || l.awaitJoin < maxSize
	case CompletingRebalance, Stable:
		return mb != nil || len(l.members) < maxSize
	}
	return true
}

// removeMemberOrPending removes the member with the given id. If the id was handed out (KIP-394)
// but its client has not joined yet, it removes the pending id instead.
func (m *Machine) removeMemberOrPending(g *group, memberID string) {
	if mb := g.live.members[memberID]; mb != nil {
		m.timers.cancel(&mb.heartbeat)
		g.live.remove(mb)
	}
	m.removePendingID(g, memberID)
}

func (m *Machine) removePendingID(g *group, memberID string) {
	if t := g.live.pendingIDs[memberID]; t != nil {
		m.timers.cancel(t)
		delete(g.live.pendingIDs, memberID)
	}
}

// joinNew handles a JoinGroup request that has no member id.
func (m *Machine) joinNew(g *group, j *joinAttempt) {
	instance := j.req.InstanceID
	switch {
	case instance != nil:
		id := *instance + "-" + j.newID
		if old := g.live.members[g.live.static[*instance]]; old != nil {
			m.replaceStatic(g, j, old, id)
		} else {
			m.addMember(g, j, id)
		}
	case j.caller.Version >= memberIDRequiredFrom:
		id := j.caller.ClientID + "-" + j.newID
		t := &timer{}
		g.live.pendingIDs[id] = t
		m.timers.schedule(t, m.now+int64(j.req.SessionTimeoutMillis), func() {
			delete(g.live.pendingIDs, id)
			m.completeIfAllJoined(g)
		})
		m.refuseJoin(j.token, id, kerr.MemberIDRequired)
	default:
		m.addMember(g, j, j.caller.ClientID+"-"+j.newID)
	}
}

// joinAgain handles a JoinGroup request that has a member id. Either a new member uses the id that
// it was just given (KIP-394), or an existing member rejoins.
func (m *Machine) joinAgain(g *group, j *joinAttempt) {
	l, id := g.live, j.req.MemberID
	if l.pendingIDs[id] != nil {
		if j.req.InstanceID != nil {
			// Pending ids are given only to dynamic members, so a static member cannot own this id.
			m.refuseJoin(j.token, id, kerr.UnknownMemberID)
			return
		}
		m.addMember(g, j, id)
		return
	}
	mb, err := l.member(id, j.req.InstanceID)
	if err != nil {
		m.refuseJoin(j.token, id, err)
		return
	}
	switch {
	case l.state == PreparingRebalance:
	case l.state == Stable && l.leader == id:
		// When the group's leader joins again, rebalance even if its subscription is unchanged. The
		// leader may have noticed new partitions of a topic, for example.
	case !mb.offers(j.protocols):
	default:
		// No rebalance is needed: either the member has missed its JoinGroup response, or it is a
		// follower whose protocols are unchanged. Repeat the response of the current generation.
		r := l.joinResponse(id)
		if l.state == CompletingRebalance && l.leader == id {
			r.Members = l.memberList()
		}
		m.out.ReplyNow(j.token, r)
		return
	}
	m.updateMember(g, mb, j)
	m.rebalanceOrComplete(g, "member "+id+" joined again"+reasonOf(j.req.Reason))
}

func reasonOf(said *string) string {
	if said == nil || *said == "" {
		return ""
	}
	return "; reason given by the client: " + *said
}

// member returns a member by its id. For a static member the id must be the current one of that
// instance: two processes with the same instance id must not both be members (KIP-345).
func (l *live) member(id string, instance *string) (*member, *kerr.Error) {
	if instance != nil {
		current, ok := l.static[*instance]
		if !ok {
			return nil, kerr.UnknownMemberID
		}
		if current != id {
			return nil, kerr.FencedInstanceID
		}
	}
	mb := l.members[id]
	if mb == nil {
		return nil, kerr.UnknownMemberID
	}
	return mb, nil
}

func (m *Machine) addMember(g *group, j *joinAttempt, id string) {
	l := g.live
	m.removePendingID(g, id)
	if len(l.members) == 0 {
		l.protocolType = j.req.ProtocolType
	}
	if l.state == PreparingRebalance && l.previous == Empty {
		l.newMemberAdded = true
	}
	mb := &member{
		id: id, instanceID: j.req.InstanceID, clientID: j.caller.ClientID, clientHost: j.caller.ClientHost,
		rebalanceTimeoutMs: j.req.RebalanceTimeoutMillis, sessionTimeoutMs: j.req.SessionTimeoutMillis,
		protocols: j.protocols, join: j.token, isNew: true,
	}
	l.add(mb)
	m.expectHeartbeat(g, mb, newMemberTimeoutMs)
	m.rebalanceOrComplete(g, "member "+id+" joins"+reasonOf(j.req.Reason))
}

// updateMember stores the protocols and timeouts of a rejoining member, and registers its JoinGroup
// as waiting.
func (m *Machine) updateMember(g *group, mb *member, j *joinAttempt) {
	l := g.live
	l.countProtocols(mb, -1)
	mb.protocols = j.protocols
	l.countProtocols(mb, 1)
	mb.rebalanceTimeoutMs = j.req.RebalanceTimeoutMillis
	mb.sessionTimeoutMs = j.req.SessionTimeoutMillis
	if mb.awaitsJoin() {
		// The client has timed out and sent the request again. Nobody waits for the old one.
		m.refuseJoin(mb.join, mb.id, kerr.RebalanceInProgress)
	} else {
		l.awaitJoin++
	}
	mb.join = j.token
}

// answerJoin answers a member that waits for the end of the join phase.
func (m *Machine) answerJoin(g *group, mb *member, r *kmsg.JoinGroupResponse) {
	if mb.awaitsJoin() {
		if len(m.out.Records) > 0 {
			m.out.Reply(mb.join, r)
		} else {
			// The response need not wait for a write to the log, because a new generation is stored
			// only later, together with its assignment.
			m.out.ReplyNow(mb.join, r)
		}
		mb.join = 0
		g.live.awaitJoin--
	}
}

// failJoin answers the member's waiting JoinGroup, if any, with an error.
func (m *Machine) failJoin(g *group, mb *member, memberID string, err *kerr.Error) {
	if mb.awaitsJoin() {
		m.refuseJoin(mb.join, memberID, err)
		mb.join = 0
		g.live.awaitJoin--
	}
}
