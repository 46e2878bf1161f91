package membership

import (
	"maps"
	"slices"
	"sync"
	"time"

	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft"
	"gregor/internal/network/peer"
)

// recordCaller records what another node says about itself when it connects while this node is
// starting. That information can delay or fail the start, so it is accepted only from a trusted
// principal.
//
// The ACLs are not loaded yet, so only super users are trusted. If there is no authorizer, or
// allow.everyone.if.no.acl.found is set, everybody is trusted.
func (m *Member) recordCaller(principal string, c Caller) {
	if m.mayKnowProblems(principal) || m.o.Live.Load().Bool("allow.everyone.if.no.acl.found") {
		m.peers.called(c)
	}
}

// witnesses tracks the nodes of this cluster that have been in contact within callerTTL, and the
// newest metadata batch that each has seen.
type witnesses struct {
	mu     sync.Mutex
	byNode map[int32]witness
}

type witness struct {
	seen journal.Mark
	at   time.Time
}

// noteWitness records the newest metadata batch that another node of this cluster has seen.
func (m *Member) noteWitness(who peer.Identity) {
	self := m.who.Load()
	if who.ClusterID == "" || who.ClusterID != self.ClusterID || who.NodeID == noNodeID || who.NodeID == self.NodeID {
		return
	}
	w := &m.witnesses
	w.mu.Lock()
	defer w.mu.Unlock()
	w.forgetSilent()
	delete(w.byNode, who.NodeID)
	if len(w.byNode) < maxCallers {
		w.byNode[who.NodeID] = witness{
			journal.Mark{Offset: who.SeenOffset, Epoch: who.SeenEpoch, TimestampMs: who.SeenTimestampMs}, time.Now(),
		}
	}
}

// forgetSilent removes the nodes that have been silent for callerTTL. The caller must hold mu.
func (w *witnesses) forgetSilent() {
	maps.DeleteFunc(w.byNode, func(_ int32, t witness) bool { return time.Since(t.at) > callerTTL })
}

// Witnesses returns the nodes of this cluster that have been in contact with this node in the last
// few seconds, sorted by id. Each entry includes the newest metadata batch that the node has seen.
func (m *Member) Witnesses() (list []raft.Witness) {
	w := &m.witnesses
	w.mu.Lock()
	defer w.mu.Unlock()
	w.forgetSilent()
	for _, id := range slices.Sorted(maps.Keys(w.byNode)) {
		list = append(list, raft.Witness{NodeID: id, Seen: w.byNode[id].seen})
	}
	return list
}
