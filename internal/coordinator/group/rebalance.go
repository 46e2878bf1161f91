package group

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
)

// A rebalance has two phases. In the join phase (PreparingRebalance), JoinGroup requests wait for
// the other members, at most for the longest rebalance timeout. Then a new generation starts and
// all requests are answered. In the sync phase (CompletingRebalance), SyncGroup requests wait for
// the leader's, which has the assignment. When the assignment is in the log, the group is Stable.

// rebalanceOrComplete starts a rebalance if the group's state allows it. If the group is already in
// the join phase, it instead ends that phase once all members have joined.
func (m *Machine) rebalanceOrComplete(g *group, reason string) {
	if g.live.canRebalance() {
		m.prepareRebalance(g, reason)
	} else {
		m.completeIfRebalanced(g)
	}
}

// prepareRebalance starts the join phase.
func (m *Machine) prepareRebalance(g *group, reason string) {
	l := g.live
	if l.state == CompletingRebalance {
		m.cancelAssignment(g, kerr.RebalanceInProgress)
	}
	m.endSyncPhase(g)
	initial := l.state == Empty
	l.become(PreparingRebalance, m.wallMs)
	m.logger.Info("group rebalance started", "group", g.id, "generation", l.generation, "members", len(l.members), "reason", reason)
	switch {
	case initial:
		// The group was empty, so more members are probably about to join. Wait for them, to avoid
		// a separate rebalance for each.
		delay := m.initialDelayMs()
		m.waitForMore(g, delay, max(l.rebalanceTimeoutMs()-delay, 0))
	case l.allJoined():
		m.completeJoin(g)
	default:
		m.scheduleJoinTimeout(g)
	}
}

// minInitialDelayMs is the minimum time that a new group waits for more members, even if
// group.initial.rebalance.delay.ms is 0. Apache Kafka does not wait in that case.
//
// Clients that start together join a few moments apart. A member that misses the first rebalance
// causes a second one. That cannot complete until the others send their next heartbeat, which takes
// 3 s by default.
const minInitialDelayMs = 2

func (m *Machine) initialDelayMs() int64 {
	return max(int64(m.config().InitialRebalanceDelayMs), minInitialDelayMs)
}

// waitForMore gives more members time to join a new group. If none joins within delayMs, it ends
// the join phase. If one does, it waits again, for group.initial.rebalance.delay.ms. leftMs limits
// the total time of these extra waits.
func (m *Machine) waitForMore(g *group, delayMs, leftMs int64) {
	l := g.live
	m.timers.schedule(&l.joinTimer, m.now+delayMs, func() {
		if !l.newMemberAdded || leftMs == 0 {
			m.completeJoin(g)
			return
		}
		l.newMemberAdded = false
		m.waitForMore(g, min(m.initialDelayMs(), leftMs), max(leftMs-delayMs, 0))
	})
}

func (m *Machine) scheduleJoinTimeout(g *group) {
	m.timers.schedule(&g.live.joinTimer, m.now+g.live.rebalanceTimeoutMs(), func() { m.completeJoin(g) })
}

// completeIfRebalanced ends the join phase if all members have joined. It does nothing if the group
// was empty before this rebalance, because such a group waits for group.initial.rebalance.delay.ms.
func (m *Machine) completeIfRebalanced(g *group) {
	if g.live.previous != Empty {
		m.completeIfAllJoined(g)
	}
}

func (m *Machine) completeIfAllJoined(g *group) {
	if g.live.state == PreparingRebalance && g.live.allJoined() {
		m.completeJoin(g)
	}
}

// completeJoin ends the join phase. It removes the dynamic members that have not rejoined, and
// starts a new generation with the remaining members. If no member remains, the group becomes
// Empty.
func (m *Machine) completeJoin(g *group) {
	l := g.live
	m.timers.cancel(&l.joinTimer)
	absent := m.removeAbsent(l, func(mb *member) bool { return !mb.awaitsJoin() && mb.instanceID == nil })
	if len(absent) > 0 {
		m.logger.Info("removed members that did not join the rebalance in time", "group", g.id, "members", strings.Join(absent, ", "))
	}
	if len(l.members) > 0 && !l.electJoined() {
		// Static members that have not joined stay members until their session expires.
		m.scheduleJoinTimeout(g)
		return
	}
	l.generation++
	m.countRebalance(classicType)
	clear(l.unsynced)
	l.newMemberAdded = false
	if len(l.members) == 0 {
		l.protocol = nil
		l.topics = l.subscribedTopics()
		l.become(Empty, m.wallMs)
		m.logger.Info("group has no members left", "group", g.id, "generation", l.generation)
		m.out.Append(groupRecord(g.id, l))
		return
	}
	chosen := l.selectProtocol()
	l.protocol = &chosen
	l.topics = l.subscribedTopics()
	l.become(CompletingRebalance, m.wallMs)
	m.logger.Info("group generation started", "group", g.id, "generation", l.generation, "members", len(l.members),
		"protocol", chosen)
	for _, mb := range l.order {
		r := l.joinResponse(mb.id)
		if mb.id == l.leader {
			r.Members = l.memberList()
		}
		m.answerJoin(g, mb, r)
		mb.isNew = false
		m.expectHeartbeat(g, mb, int64(mb.sessionTimeoutMs))
		l.unsynced[mb.id] = struct{}{}
	}
	m.scheduleSyncTimeout(g)
}

// removeAbsent removes the members for which isAbsent returns true, and returns their ids.
func (m *Machine) removeAbsent(l *live, isAbsent func(*member) bool) (ids []string) {
	for _, mb := range l.order {
		if isAbsent(mb) {
			ids = append(ids, mb.id)
		}
	}
	for _, id := range ids {
		m.timers.cancel(&l.members[id].heartbeat)
		l.remove(l.members[id])
	}
	return ids
}

// scheduleSyncTimeout starts a timer for the rebalance timeout. When it fires, the members that
// have joined but have sent no SyncGroup are removed. Otherwise nobody would read their partitions.
func (m *Machine) scheduleSyncTimeout(g *group) {
	l := g.live
	m.timers.schedule(&l.syncTimer, m.now+l.rebalanceTimeoutMs(), func() {
		absent := m.removeAbsent(l, func(mb *member) bool {
			_, unsynced := l.unsynced[mb.id]
			return unsynced
		})
		if len(absent) > 0 {
			m.prepareRebalance(g, "members did not ask for their assignment in time: "+strings.Join(absent, ", "))
		}
	})
}

func (m *Machine) endSyncPhase(g *group) {
	clear(g.live.unsynced)
	m.timers.cancel(&g.live.syncTimer)
}

// cancelAssignment answers the waiting SyncGroup requests with an error.
func (m *Machine) cancelAssignment(g *group, err *kerr.Error) {
	for _, mb := range g.live.order {
		mb.assignment = nil
		if mb.awaitsSync() {
			m.failSync(mb, err)
			m.expectHeartbeat(g, mb, int64(mb.sessionTimeoutMs))
		}
	}
}
