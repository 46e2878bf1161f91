package group

import (
	"github.com/twmb/franz-go/pkg/kerr"
)

// replaceStatic handles a static member that rejoins under a new member id, as after a restart
// (KIP-345). A stable group does not rebalance, unless the join changes the group's selected
// protocol.
func (m *Machine) replaceStatic(g *group, j *joinAttempt, old *member, id string) {
	l := g.live
	formerLeader := l.leader
	m.failJoin(g, old, old.id, kerr.FencedInstanceID)
	m.failSync(old, kerr.FencedInstanceID)
	m.timers.cancel(&old.heartbeat)

	mb := &member{
		id: id, instanceID: old.instanceID, clientID: old.clientID, clientHost: old.clientHost,
		protocols: old.protocols, assignment: old.assignment,
	}
	l.rename(old, mb)
	m.updateMember(g, mb, j)
	m.expectHeartbeat(g, mb, int64(mb.sessionTimeoutMs))

	switch {
	case l.state == CompletingRebalance:
		// The group leader may already have the old member id, and would assign partitions to it.
		m.prepareRebalance(g, "static member "+id+" replaced "+old.id+reasonOf(j.req.Reason))
	case l.state != Stable:
		m.completeIfRebalanced(g)
	case l.protocol == nil || l.selectProtocol() != *l.protocol:
		m.rebalanceOrComplete(g, "static member "+id+" changed the choice of protocol"+reasonOf(j.req.Reason))
	default:
		record := groupRecord(g.id, l)
		if len(record.Key)+len(record.Value) > m.maxRecordBytes() {
			m.failJoin(g, mb, "", kerr.UnknownServerError)
			m.prepareRebalance(g, "the group's metadata became too large")
			return
		}
		m.out.Append(record)
		r := l.joinResponse(id)
		if j.caller.Version >= skipAssignmentFrom {
			if l.leader == id {
				r.Members, r.SkipAssignment = l.memberList(), true
			}
		} else {
			// The restarted member must not compute a new assignment, even if it leads the group.
			// This JoinGroup version lacks SkipAssignment, so send the leader's id from before the
			// restart. A static member gets a new member id when it restarts, so it will conclude
			// that it is not the leader.
			r.LeaderID = formerLeader
		}
		m.answerJoin(g, mb, r)
	}
}

// rename replaces the static member old with mb, which inherits its place in the join order and, if
// old was the leader, the leadership.
func (l *live) rename(old, mb *member) {
	delete(l.members, old.id)
	l.members[mb.id] = mb
	l.insert(old.older, mb, old.newer)
	if l.leader == old.id {
		l.leader = mb.id
	}
	l.static[*mb.instanceID] = mb.id
	if _, ok := l.unsynced[old.id]; ok {
		delete(l.unsynced, old.id)
		l.unsynced[mb.id] = struct{}{}
	}
}
