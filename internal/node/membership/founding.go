package membership

import (
	"time"

	"gregor/internal/base/health"
	"gregor/internal/controller/journal/raft"
	"gregor/internal/network/peer"
)

// If the only voter of a quorum starts with an empty disk, it cannot tell a first start from a lost
// disk. So it waits briefly for nodes of an existing cluster to connect, and only then creates a
// new cluster. Those nodes may be slow to reconnect, so the voter keeps watching for them
// afterwards.
//
// If a node of the old cluster does connect, the voter reports a health problem, or shuts down so
// that clients do not write to two clusters. It shuts down only if both conditions hold:
//   - The other node is running and has lost its leader. A node that is still starting is refused
//     anyway, and may just be misconfigured.
//   - The new cluster was created very recently, or has no topics. One wrong node must not stop a
//     cluster that is in use.

// youngCluster is how long a cluster counts as just created. If a running node of an older cluster
// connects during this time, the new cluster is taken for a mistake, and stops even if it has
// topics. A minute is enough for such nodes to connect, even over a slow network.
const youngCluster = time.Minute

// founding is the state of a process that has created a new cluster as its only voter.
type founding struct {
	at time.Time
	// inventedID is true if this node has generated the cluster id itself. It means that no
	// operator has confirmed that a new cluster is intended.
	inventedID bool
	// callers receives a value when a node of an older cluster connects. Values are dropped if the
	// channel is full. That is harmless, because the node will connect again.
	callers chan lateCaller
}

// lateCaller is a node of an older cluster that considers this node one of its controllers.
type lateCaller struct {
	nodeID  int32
	running bool
}

func (f *founding) note(c lateCaller) {
	select {
	case f.callers <- c:
	default:
	}
}

// noteLateCaller detects that this process has created a new cluster although an older cluster
// exists. It is called when another node connects and sends its identity. If the sender belongs to
// an older cluster, it notifies watchFounding.
//
// The two clusters may have the same cluster id. In that case the metadata log tells them apart: no
// node of the new cluster can have seen more of the log than this node, the only voter, has
// written.
func (m *Member) noteLateCaller(from peer.Identity) {
	f, j := m.founding.Load(), m.journal.Load()
	if f == nil || j == nil || !from.HasPast || from.ClusterID == "" || from.Process == m.who.Load().Process {
		return
	}
	isOlder := f.inventedID
	if from.ClusterID == m.who.Load().ClusterID {
		s := (*j).Status()
		isOlder = len(s.Voters) == 1 && s.Leader == m.who.Load().NodeID && (from.SeenOffset >= s.EndOffset || from.SeenEpoch > s.Epoch)
	}
	if isOlder {
		f.note(lateCaller{from.NodeID, from.LostLeader})
	}
}

// CalledByVoter detects that this process has created a new cluster although an older cluster
// exists. It is called when Raft messages arrive. If the sender belongs to an older cluster, it
// notifies watchFounding.
//
// The two clusters may have the same cluster id. In that case the directory id tells them apart:
// only a voter of the older cluster can address this node by the id of a former disk.
func (m *Member) CalledByVoter(r *raft.MessageRequest) {
	f, self := m.founding.Load(), m.who.Load()
	if f == nil || r.To != self.NodeID {
		return
	}
	isOlder := f.inventedID
	if r.ClusterID == self.ClusterID {
		isOlder = r.ToDirectory != ID{} && r.ToDirectory != self.DirectoryID
	}
	if isOlder {
		f.note(lateCaller{r.From, true})
	}
}

// watchFounding detects that this process has created a new cluster by mistake, for example because
// a disk was not mounted. It starts a goroutine that waits for a node of the previous cluster to
// connect, and then stops this node or reports a problem. m.stateWriter must have been started.
func (m *Member) watchFounding() {
	f := m.founding.Load()
	if f == nil {
		return
	}
	s := newSituation(m.facts)
	m.background.Go(func() {
		const subject = "a node of an older cluster calls"
		// silence fires when the nodes of the older cluster have stopped connecting. It is nil
		// while there are no such nodes.
		var silence <-chan time.Time
		for {
			select {
			case c := <-f.callers:
				if c.running && m.mayGiveUp(f) {
					// This node has created a new cluster by mistake. Record that on disk before
					// stopping. Otherwise the node would find a valid metadata log at its next
					// start, and serve the new cluster.
					m.stateWriter.change(func(state *NodeState) { state.SecondCluster = true })
					m.stateWriter.write()
					m.o.Fail(s.secondCluster().err())
					return
				}
				found := because("this node has begun a new cluster in %s, but node %d knows it as a controller of an older one",
					s.own.Path, c.nodeID).
					advise(
						"if the disk with the old metadata log is not mounted, stop this node and mount it; otherwise see the log of node %d",
						c.nodeID)
				if silence == nil {
					m.warn(*found)
				}
				m.o.Problems.Set(health.DoubtfulSetting, subject, found.String())
				silence = time.After(2 * warnInterval)
			case <-silence:
				m.o.Problems.Clear(health.DoubtfulSetting, subject)
				silence = nil
			case <-m.ctx.Done():
				return
			}
		}
	})
}

// mayGiveUp reports whether this node may abandon the cluster that it has created. It may if it is
// still the only voter, and the cluster is younger than youngCluster or has no topics.
func (m *Member) mayGiveUp(f *founding) bool {
	if len((*m.journal.Load()).Status().Voters) > 1 {
		return false
	}
	for range m.stateWriter.image().Topics() {
		return time.Since(f.at) < youngCluster
	}
	return true
}
