package controller

import (
	"slices"

	"gregor/internal/metadata"
)

// An unusable security setting may block a listener of a running broker, which then refuses new
// connections. Such a broker stays in sync as a follower, but as a leader it would keep clients
// away from its partitions. So it reports the block in its heartbeats, is elected last, and hands
// its partitions over to in-sync replicas that are open.
//
// Electing it last would not be enough. The block may begin while the broker leads, and a new
// controller holds its first elections before any heartbeat has told it of a block.
//
// A blocked leader still serves the connections that it has. So no partition moves from one blocked
// broker to another, not even to the preferred one.

// noteBlock records whether the heartbeat that has just renewed s reports a blocked listener.
// offset is that of the controller's metadata.
func (s *session) noteBlock(blocked bool, offset int64) {
	s.heardMs = s.renewedMs
	if blocked && !s.listenerBlocked {
		s.blockedAtMs = s.heardMs
		s.blockedAtOffset = offset
	}
	s.listenerBlocked = blocked
}

// isNewerThanBlockOf reports whether the last heartbeat of s came after another broker's block, and
// after s had applied the metadata of that moment. One setting or one hung mount may block all
// brokers, and they report that one after the other. So an older heartbeat proves nothing.
func (s *session) isNewerThanBlockOf(other *session) bool {
	return s.heardMs > other.blockedAtMs && s.offset >= other.blockedAtOffset
}

// isElectableAndOpen is like isElectable, but excludes a broker that has reported a block.
func (c *partitionChange) isElectableAndOpen(id int32) bool {
	s := c.sessions[id]
	return c.isElectable(id) && (s == nil || !s.listenerBlocked)
}

// replaceBlockedLeader elects other leaders for the partitions of a broker with a blocked listener.
// The ISR stays the same, as in a preferred election.
func (m *machine) replaceBlockedLeader(e env, broker int32) (records []metadata.Record) {
	successors := m.successorsOf(broker)
	if len(successors) == 0 {
		return nil
	}
	for at := range m.partitions(e, m.hard.replicasOn[broker]) {
		if at.p.Leader != broker {
			continue
		}
		c := m.changeOf(e, at)
		canTakeOver := func(id int32) bool {
			return successors[id] && c.isElectable(id) && !m.isFull(at.p, id) && m.isReachedByEnough(at, id)
		}
		if i := slices.IndexFunc(c.replicas, canTakeOver); i >= 0 {
			c.successor = c.replicas[i]
			records = c.appendTo(records)
		}
	}
	return records
}

// successorsOf returns the brokers that would serve clients better than the given one. There are
// none unless that broker is a blocked leader.
func (m *machine) successorsOf(broker int32) map[int32]bool {
	blocked := m.soft.sessions[broker]
	if blocked == nil || !blocked.listenerBlocked || !m.leads(broker) {
		return nil
	}
	successors := map[int32]bool{}
	for id, s := range m.soft.sessions {
		isOpen := m.hard.isActive(id) && !s.listenerBlocked && s.isNewerThanBlockOf(blocked)
		// A leader that its followers do not reach is replaced, perhaps by the blocked broker. It
		// then rejoins the ISR, so without this rule the two would take turns until the repair.
		hasFailed := s.unreachedAtOffset > blocked.blockedAtOffset
		if isOpen && !hasFailed && hasListenersOf(m.hard.image.Broker(id), m.hard.image.Broker(broker)) {
			successors[id] = true
		}
	}
	return successors
}

// isReachedByEnough reports whether a replica, as the leader, would keep a follower and
// min.insync.replicas. Otherwise the handover would stop the writes that still succeed.
func (m *machine) isReachedByEnough(at partitionAt, replica int32) bool {
	inSync := 0
	for _, id := range at.p.ISR {
		if s := m.soft.sessions[id]; s == nil || !slices.Contains(s.unreached, replica) {
			inSync++
		}
	}
	return inSync >= min(max(2, at.minISR), len(at.p.ISR))
}

// hasListenersOf reports whether b has each listener of other. A client finds a leader only through
// the listener that it uses, so a move to another broker would cut off clients that are served now.
func hasListenersOf(b, other *metadata.Broker) bool {
	for _, endpoint := range other.Endpoints {
		if _, found := b.Endpoint(endpoint.Name); !found {
			return false
		}
	}
	return true
}
