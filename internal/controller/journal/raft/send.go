package raft

import (
	"cmp"
	"slices"

	etcd "go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// needsSync reports whether a message of type t must wait until this node's Raft state is synced to
// disk. That is true for votes and for acknowledgements of entries.
func needsSync(t pb.MessageType) bool {
	return t == pb.MsgAppResp || t == pb.MsgVoteResp || t == pb.MsgPreVoteResp
}

// send sends one of two subsets of the given Raft messages. With promising=true, it sends the votes
// and acknowledgements, and must be called after the disk sync. With promising=false, it sends the
// rest.
func (e *eventLoop) send(messages []*pb.Message, promising bool) error {
	for _, m := range messages {
		if needsSync(m.GetType()) != promising {
			continue
		}
		if err := e.sendOne(m); err != nil {
			return err
		}
	}
	return nil
}

func (e *eventLoop) sendOne(m *pb.Message) error {
	at, ok := e.offsetsOf(m)
	if !ok {
		return nil
	}
	if p := e.apacheVoter(nodeID(m.GetTo())); p != nil {
		e.translate(p, m, at)
		return nil
	}
	if m.GetType() == pb.MsgApp {
		if meant, err := e.fillEmpty(m); err != nil || !meant {
			return err
		}
	}
	at.Report = e.reportFor(m, at)
	data, err := proto.Marshal(m)
	if err != nil {
		return err
	}
	r := &MessageRequest{
		ClusterID: e.o.ClusterID, From: e.o.NodeID, To: nodeID(m.GetTo()), FromDirectory: e.o.DirectoryID,
		Messages: [][]byte{data}, Offsets: []Offsets{at},
	}
	if etcd.IsResponseMsg(m.GetType()) {
		// Address the response to the directory id that the other node sent in its request. The
		// voter set may still list an older directory id for that node.
		e.shared.mu.Lock()
		r.ToDirectory = e.shared.directoryIDs[r.To]
		e.shared.mu.Unlock()
	} else if v := cmp.Or(e.voters.Find(r.To), e.config.Find(r.To)); v != nil {
		// A message must carry the receiver's directory id, or it is rejected. A new voter gets its
		// first message before the log lists it in e.voters, so look in e.config too.
		r.ToDirectory = v.DirectoryID
	}
	e.addReturnAddress(r, e.voters)
	if e.isStepped() {
		e.out = append(e.out, r)
	} else if !e.links.send(r) {
		e.unreachable(r.To)
	}
	return nil
}

// unreachable reports to Raft that messages to a node were lost.
func (e *Engine) unreachable(id int32) {
	e.enqueue(func(loop *eventLoop) error { loop.node.ReportUnreachable(raftID(id)); return nil })
}

// fillEmpty prepares m, an append message for a follower. The Raft library starts each term with an
// empty entry, which the leader stores as a LeaderChange batch. fillEmpty puts that batch into the
// entry in m, so that all voters store the same bytes. It returns false if m must be dropped,
// because this node was deposed before it could store the batch.
func (e *eventLoop) fillEmpty(m *pb.Message) (meant bool, err error) {
	cloned := false
	for i, entry := range m.GetEntries() {
		if len(entry.GetData()) > 0 {
			continue
		}
		b := e.leaderChange
		if b == nil || b.LeaderEpoch() != int32(entry.GetTerm()) {
			i := entry.GetIndex()
			if i < e.log.FirstIndex() || i > e.log.LastIndex() || uint64(e.log.At(i).Epoch) != entry.GetTerm() {
				return false, nil
			}
			if b, err = e.log.At(i).Read(); err != nil {
				return false, err
			}
		}
		filled, err := raftEntry(entry.GetIndex(), b, false)
		if err != nil {
			return false, err
		}
		if !cloned {
			m.Entries, cloned = slices.Clone(m.Entries), true // The original slice belongs to Raft.
		}
		m.Entries[i] = filled
	}
	return true, nil
}
