package raft

import (
	"gregor/internal/controller/journal/raft/metalog"

	"github.com/twmb/franz-go/pkg/kmsg"
	etcd "go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// A voter may have its own removal in its log before that is committed: a leader that runs Apache Kafka sends it. The change can
// still fail. Example with the voters 1, 2 and 3: leader 1 sends the removal of 3 to 3 alone, and stops. 2 still counts three
// voters, and once it leads, it replaces the removal in the log of 3. If 3 had become an observer, the quorum would lack a voter
// that nobody has removed, and later elections could need its vote. So 3 remains a voter, which votes and accepts entries but
// starts no election, until it knows that the removal is committed.

// removalPending reports whether the newest change in the log removes this node, and is not known to be committed.
func (e *eventLoop) removalPending() bool {
	return e.voters.MayStillVote(e.o.NodeID, e.log.OffsetAfter(e.applied)) && metalog.VoterSet{Voters: e.voters.Removed}.Has(e.o.NodeID, e.o.DirectoryID)
}

// opensAsVoter reports whether a controller with this log starts as a voter.
func opensAsVoter(o *Options, l *metalog.Log) bool {
	set := l.Voters()
	if set.Has(o.NodeID, o.DirectoryID) {
		return true
	}
	if !set.MayStillVote(o.NodeID, l.Snapshot().End) || !(metalog.VoterSet{Voters: set.Removed}).Has(o.NodeID, o.DirectoryID) {
		return false
	}
	state, _, err := metalog.ReadQuorumState(o.FS, o.logDir())
	return err == nil && !state.Observer // an observer has only committed batches, and reports the error
}

// isRemovedAt reports whether this node is no longer a voter, given that another voter has a committed set without it at an offset.
// An older set than the newest one of this log proves nothing: it may be from before this node was added.
func (e *eventLoop) isRemovedAt(offset int64) bool {
	switch {
	case e.removalPending(), e.voters.Find(e.o.NodeID) != nil && !e.voters.Has(e.o.NodeID, e.o.DirectoryID): // or the log names its old disk
		return offset >= e.voters.Offset
	case e.voters.Find(e.o.NodeID) == nil, e.voters.Version == 0:
		return true
	}
	return offset > e.voters.Offset
}

// checkRemoval is a tick of a node that is not in its newest set of voters, and has not heard of a leader for a while. A leader
// sends nothing to a voter that it has removed, so the node asks the others whether its removal is committed.
func (e *eventLoop) checkRemoval() {
	if !e.removalPending() {
		e.noteRemoved(-1)
		return
	}
	if e.silentTicks%electionTicks == 0 {
		e.askWhetherLeftOut()
	}
}

// askWhetherLeftOut asks the other voters whether they have a committed set of voters without this node.
func (e *eventLoop) askWhetherLeftOut() {
	if e.links == nil {
		return
	}
	for _, v := range e.voters.Voters {
		conn := e.links.conn(v.ID)
		if conn == nil || conn.IsApacheController() { // its answers to fetches have the high watermark
			continue
		}
		conn.Send(e.emptyRequest(v), func(resp kmsg.Response, err error) {
			if r, ok := resp.(*MessageResponse); ok && err == nil && r.VotersOffset >= 0 {
				e.reportRemoval(v.ID, r.VotersOffset)
			}
		})
	}
}

// hasOnlyResponses reports whether all messages answer earlier ones of the receiver. An answer names the directory of whoever has
// asked, and may arrive when that node has become an observer. So it does not show that the sender counts the node as a voter.
func (r *MessageRequest) hasOnlyResponses() bool {
	for _, data := range r.Messages {
		var m pb.Message
		if proto.Unmarshal(data, &m) != nil || !etcd.IsResponseMsg(m.GetType()) {
			return false
		}
	}
	return len(r.Messages) > 0
}
