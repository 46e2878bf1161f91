package controller

import (
	"slices"

	"gregor/internal/metadata"
)

// A firewall or a wrong address may cut all followers off from a leader whose heartbeats still
// reach the controller. That leader is never fenced, and with min.insync.replicas=2 its partitions
// would refuse writes forever. So each broker lists in its heartbeats the leaders to which it
// cannot connect. If the followers of a partition list its leader, the controller elects one of
// them.
//
// The election is the same as if the leader were fenced, so it loses no committed record. But it
// may lose records written with acks=1. The following rules therefore prevent useless or repeated
// elections:
//
//   - At least two followers must list the leader. With only one, the fault could be the
//     follower's.
//   - A follower does not count if it is itself listed as unreachable.
//   - The old leader does not join the ELR, so it can be elected again only after it has fetched
//     from the new leader.

// replaceUnreachedLeaders elects new leaders for the partitions whose leader the given follower
// cannot reach, if enough other followers agree.
func (m *machine) replaceUnreachedLeaders(e env, follower int32) (records []metadata.Record) {
	session := m.soft.sessions[follower]
	if session == nil || len(session.unreached) == 0 {
		return nil
	}
	unreached := map[int32]bool{}
	for _, s := range m.soft.sessions {
		for _, id := range s.unreached {
			unreached[id] = true
		}
	}
	for at := range m.partitions(e, m.hard.replicasOn[follower]) {
		leader := at.p.Leader
		if leader == metadata.NoLeader || !slices.Contains(session.unreached, leader) {
			continue
		}
		c := m.withoutReplica(e, at, leader)
		witnesses := slices.DeleteFunc(slices.Concat(c.isr, at.p.ELR), func(id int32) bool {
			s := m.soft.sessions[id]
			return s == nil || !slices.Contains(s.unreached, leader) || unreached[id] || !c.canLead(id)
		})
		if len(witnesses) >= max(2, at.minISR) && containsAll(witnesses, c.isr) {
			if s := m.soft.sessions[leader]; s != nil {
				s.unreachedAtOffset = m.nextOffset()
			}
			c.unclean = leader
			records = c.appendTo(records)
		}
	}
	return records
}
