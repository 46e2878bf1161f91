package raft

import (
	"gregor/internal/controller/journal/raft/metalog"

	"github.com/twmb/franz-go/pkg/kmsg"
	etcd "go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// A voter can receive its own removal before the removal is committed, because an Apache Kafka
// leader replicates it to the removed voter. The change can still fail. For example, with voters 1,
// 2 and 3, leader 1 sends the removal of voter 3 only to voter 3, and crashes. Voter 2 still counts
// three voters, and once it leads, it overwrites the removal. If voter 3 had become an observer,
// the quorum would lack a voter that later elections may need. So until it knows that its removal
// is committed, a voter keeps voting and accepting entries, but does not campaign.

// removalPending reports whether the newest change in the log removes this node, and is not known
// to be committed.
func (e *eventLoop) removalPending() bool {
	return e.voters.MayStillVote(e.o.NodeID, e.log.OffsetAfter(e.applied)) &&
		metalog.VoterSet{Voters: e.voters.Removed}.Has(e.o.NodeID, e.o.DirectoryID)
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
	// An observer stores only committed batches, so if it wrote this log, this node's removal is
	// committed. A read error is left for OpenObserver to report.
	return err == nil && !state.Observer
}

// isRemovedAt reports whether a committed voter set at the given offset, which excludes this node,
// proves that this node is no longer a voter. A set older than the local voter set proves nothing,
// because it may predate this node's addition.
func (e *eventLoop) isRemovedAt(offset int64) bool {
	switch {
	case e.removalPending(), e.voters.Find(e.o.NodeID) != nil && !e.voters.Has(e.o.NodeID, e.o.DirectoryID):
		// The local voter set removes this node or names its former disk, so the commit of that
		// same set is proof enough.
		return offset >= e.voters.Offset
	case e.voters.Find(e.o.NodeID) == nil, e.voters.Version == 0:
		return true
	}
	return offset > e.voters.Offset
}

// checkRemoval runs on each tick while this node is outside its voter set and hears from no leader.
// A leader sends nothing to a removed voter, so the node must ask the other voters whether its
// removal is committed.
func (e *eventLoop) checkRemoval() {
	if !e.removalPending() {
		e.noteRemoved(-1)
		return
	}
	if e.silentTicks%electionTicks == 0 {
		e.askWhetherLeftOut()
	}
}

// askWhetherLeftOut asks the other voters whether they have a committed set of voters without this
// node.
func (e *eventLoop) askWhetherLeftOut() {
	if e.links == nil {
		return
	}
	for _, v := range e.voters.Voters {
		conn := e.links.conn(v.ID)
		// Apache Kafka need not be asked, because the high watermark in its Fetch responses shows
		// the commit.
		if conn == nil || conn.IsApacheController() {
			continue
		}
		conn.Send(e.emptyRequest(v), func(resp kmsg.Response, err error) {
			if r, ok := resp.(*MessageResponse); ok && err == nil && r.VotersOffset >= 0 {
				e.reportRemoval(v.ID, r.VotersOffset)
			}
		})
	}
}

// hasOnlyResponses reports whether the request contains only Raft responses. A response echoes the
// requester's directory id, and may arrive after the requester has become an observer. Unlike other
// messages, it therefore does not show that the sender counts the receiver as a voter.
func (r *MessageRequest) hasOnlyResponses() bool {
	for _, data := range r.Messages {
		var m pb.Message
		if proto.Unmarshal(data, &m) != nil || !etcd.IsResponseMsg(m.GetType()) {
			return false
		}
	}
	return len(r.Messages) > 0
}
