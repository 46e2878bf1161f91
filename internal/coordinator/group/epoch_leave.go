package group

import "gregor/internal/coordinator/records"

// renewSession restarts the timer that removes a member after a session timeout without heartbeats.
func (m *Machine) renewSession(g *epochGroup, mb *epochMember) {
	timeoutMs := m.limits(g).SessionTimeoutMs
	if mb.classic != nil {
		timeoutMs = mb.classic.SessionTimeoutMs
	}
	if mb.session.fire == nil {
		mb.session.fire = func() { m.timeOut(g, mb, &mb.session, "it sent no heartbeat within its session timeout") }
	}
	m.timers.schedule(&mb.session, m.now+int64(timeoutMs), nil)
}

// expectRevocation restarts a member's rebalance timer if the member must give up partitions or
// tasks. Otherwise it cancels the timer. If the timer fires, the member is removed from the group.
func (m *Machine) expectRevocation(g *epochGroup, mb *epochMember) {
	m.timers.cancel(&mb.deadline)
	if mb.state == unrevoked {
		m.setDeadline(g, mb, "it did not give up its partitions within its rebalance timeout")
	}
}

func (m *Machine) setDeadline(g *epochGroup, mb *epochMember, reason string) {
	m.timers.schedule(&mb.deadline, m.now+int64(mb.rebalanceTimeoutMs), func() { m.timeOut(g, mb, &mb.deadline, reason) })
}

// heldGraceMs extends a member's timeout while the coordinator itself is delaying the member's
// heartbeat, in order to resolve a regular expression. The timeout can be extended repeatedly.
const heldGraceMs = 1000

// timeOut removes a member whose timer has fired. But if the member's heartbeat has arrived, and is
// waiting for a regular expression to be resolved, timeOut extends the timer instead.
func (m *Machine) timeOut(g *epochGroup, mb *epochMember, t *timer, reason string) {
	if m.isHeld(g.id, mb.id) {
		m.timers.schedule(t, m.now+heldGraceMs, nil)
		return
	}
	m.remove(g, reason, mb)
}

// leaveEpochGroup handles a heartbeat with a negative epoch, by which a member leaves its group.
func (m *Machine) leaveEpochGroup(g *epochGroup, b *memberHeartbeat) *failure {
	mb, f := g.identify(b.member, b.instance)
	switch {
	case f != nil:
		return f
	case b.epoch == staticLeaveEpoch:
		m.write(g.currentRecord(mb.id, current{epoch: staticLeaveEpoch, previousEpoch: mb.previousEpoch, assigned: mb.assigned}))
		m.expectRevocation(g, mb)
	default:
		m.remove(g, "it asked to", mb)
	}
	return nil
}

// remove removes members from their group. The remaining members take over their partitions or
// Streams tasks through later heartbeats.
func (m *Machine) remove(g *epochGroup, reason string, members ...*epochMember) {
	for _, mb := range members {
		m.eraseMember(g, mb)
		m.logger.Info("member left the group", "group", g.id, "member", mb.id, "reason", reason)
	}
	if m.downgrade(g) {
		return
	}
	m.dropUnusedRegexes(g)
	m.updateEpoch(g, true)
	if len(g.members) == 0 {
		// Kafka stores no time for an empty group, but a mirror needs that of a share group.
		m.write(g.targetEpochRecord(g.epoch, g.lastUseMs()))
		g.soft.assignedMs = 0
		g.soft.shutdownBy = ""
	}
}

// eraseMember writes the tombstones of a member's three records. Apache Kafka can load them only in
// this order: current assignment, target assignment, member metadata.
func (m *Machine) eraseMember(g *epochGroup, mb *epochMember) {
	m.timers.cancel(&mb.session)
	m.timers.cancel(&mb.deadline)
	if mb.endpoint != nil {
		g.soft.endpointsEpoch++
	}
	m.erase(g.currentRecord(mb.id, current{}))
	m.erase(g.targetRecord(mb.id, nil))
	m.erase(g.profileRecord(mb.id, profile{}))
}

// eraseGroup writes tombstones for all records of a group, except for its committed offsets.
func (m *Machine) eraseGroup(g *epochGroup) {
	for _, mb := range g.sorted() {
		m.eraseMember(g, mb)
	}
	m.erase(g.targetEpochRecord(0, 0))
	switch g.kind {
	case Consumer:
		m.dropUnusedRegexes(g)
		m.erase(&records.ConsumerOldTopics{Group: g.id})
	case Share:
		m.erase(&records.ShareTopics{Group: g.id})
	case Streams:
		m.erase(&records.StreamsTopology{Group: g.id})
	}
	m.erase(g.epochRecord(0, 0, nil))
}
