package controller

import (
	"slices"

	"gregor/internal/metadata"
)

// A firewall or a wrong address may keep all followers from a leader whose heartbeats still arrive. That leader is never fenced, and with
// min.insync.replicas=2 its partitions would refuse records for ever. So each heartbeat names the leaders to which its broker cannot
// connect, and the controller gives a partition to its followers if they agree.
//
// The election is the one that fencing the leader would cause, so it loses no committed record. It may lose records with acks=1, so it must
// not happen in vain, nor go round in circles:
//
//   - It takes two followers. One alone cannot tell on which side the fault is.
//   - A follower does not count if another broker cannot connect to that follower either.
//   - The old leader does not become an eligible leader replica, so it counts again only after it has fetched from the new one.

// replaceUnreachedLeaders elects other leaders for the partitions of a broker whose heartbeat has just named some.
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
			c.unclean = leader
			records = c.appendTo(records)
		}
	}
	return records
}
