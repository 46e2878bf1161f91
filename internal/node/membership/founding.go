package membership

import (
	"time"

	"gregor/internal/base/health"
	"gregor/internal/controller/journal/raft"
	"gregor/internal/network/peer"
)

// The only voter cannot tell an empty disk from a first start, and listens for its old cluster only for a moment. The nodes of that
// cluster may call later: they have not yet noticed the loss, or wait for the timeout of a connection. So a process that has begun a
// cluster keeps listening.
//
// It stops for a node that still runs and has lost its leader, while the new cluster is young or has no topics. Clients would otherwise write
// to both. It only reports a node that is starting, which is refused and may merely have wrong settings. And it only reports when the
// new cluster is in use, because one wrong node must not stop a healthy cluster.

// youngCluster is the time in which each running node of an old cluster has called, also across a slow or silent network.
const youngCluster = time.Minute

// founding is what a process knows that has begun a cluster by itself.
type founding struct {
	at         time.Time
	inventedID bool            // the operator has given no cluster id, and so has not said that the cluster is new
	callers    chan lateCaller // has room for one; a caller that is dropped calls again
}

// lateCaller is a node that knows this one as a controller of an older cluster.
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

// noteLateCaller looks at the sender of a Hello. No node can have seen more of a log than its only voter has.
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

// CalledByVoter looks at the sender of Raft's messages. No voter of a cluster that this process has begun knows another directory of it.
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

// watchFounding acts on late callers in the background. The keeper must have started.
func (m *Member) watchFounding() {
	f := m.founding.Load()
	if f == nil {
		return
	}
	s := newSituation(m.facts)
	m.background.Go(func() {
		const subject = "a node of an older cluster calls"
		var silence <-chan time.Time // nil while nobody calls
		for {
			select {
			case c := <-f.callers:
				if c.running && m.mayGiveUp(f) {
					m.keeper.change(func(memory *Memory) { memory.SecondCluster = true })
					m.keeper.write()
					m.o.Fail(s.secondCluster().err())
					return
				}
				found := because("this node has begun a new cluster in %s, but node %d knows it as a controller of an older one", s.own.Path, c.nodeID).
					advise("if the disk with the old metadata log is not mounted, stop this node and mount it; otherwise see the log of node %d", c.nodeID)
				if silence == nil {
					m.warn(*found)
				}
				m.o.Problems.Set(health.DoubtfulSetting, subject, found.String())
				silence = time.After(2 * helloRepeat)
			case <-silence:
				m.o.Problems.Clear(health.DoubtfulSetting, subject)
				silence = nil
			case <-m.ctx.Done():
				return
			}
		}
	})
}

// mayGiveUp reports whether this node is still the only voter, of a cluster that is young or has no topics.
func (m *Member) mayGiveUp(f *founding) bool {
	if len((*m.journal.Load()).Status().Voters) > 1 {
		return false
	}
	for range m.keeper.image().Topics() {
		return time.Since(f.at) < youngCluster
	}
	return true
}
