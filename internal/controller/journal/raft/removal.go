package raft

import (
	"gregor/internal/controller/journal/raft/metalog"

	"github.com/twmb/franz-go/pkg/kmsg"
	etcd "go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// A removed voter keeps voting and accepting entries until it knows that its removal is committed.
// It does not campaign in that time.
//
// An uncommitted removal can still be undone, and an Apache Kafka leader sends it to the removed
// voter before the commit. For example, with voters A, B and C:
//
//  1. Leader A writes an entry that removes C. Only C receives the entry before A crashes.
//  2. B still counts three voters. Once B leads, it overwrites the entry, so C stays a voter.
//
// If C had already become an observer, the quorum would lack a voter that later elections may need.

// removalPending reports whether the latest change of the voter set removes this node, but is not
// yet known to be committed.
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
	// The log contains this node's removal from the quorum. If the node last ran as an observer,
	// the removal is committed, because observers store only committed batches. Otherwise the
	// removal could still be undone, so the node must open as a voter.
	//
	// After a read error, return false, so that OpenObserver reports the error.
	return err == nil && !state.Observer
}

// isRemovedAt reports whether this node has been removed from the quorum, given that the voter set
// committed at offset does not contain it. It returns false if a later voter set in the local log
// supersedes that one.
func (e *eventLoop) isRemovedAt(offset int64) bool {
	switch {
	case e.removalPending(), e.voters.Find(e.o.NodeID) != nil && !e.voters.Has(e.o.NodeID, e.o.DirectoryID):
		// The newest voter set in the local log already omits this node, or lists it with the
		// directory id of a former disk. So the node is removed as soon as that set, or any later
		// one, is committed.
		return offset >= e.voters.Offset
	case e.voters.Find(e.o.NodeID) == nil, e.voters.Version == 0:
		return true
	}
	return offset > e.voters.Offset
}

// checkRemoval runs on each tick while the local voter set omits this node and no leader contacts
// it. A leader sends nothing to a removed voter, so the node must ask the other voters whether its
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

// askWhetherLeftOut asks the other voters whether this node's removal from the quorum is committed.
func (e *eventLoop) askWhetherLeftOut() {
	if e.links == nil {
		return
	}
	for _, v := range e.voters.Voters {
		conn := e.links.conn(v.ID)
		// Skip voters that run Apache Kafka. The high watermark in their Fetch responses already
		// tells this node whether its removal is committed.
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

// hasOnlyResponses reports whether all Raft messages in r are responses.
//
// A node that receives a Raft message can normally conclude that the sender counts it as a voter.
// That does not hold for a response. The node may have sent its request as a voter, and have been
// removed before the response arrived.
func (r *MessageRequest) hasOnlyResponses() bool {
	for _, data := range r.Messages {
		var m pb.Message
		if proto.Unmarshal(data, &m) != nil || !etcd.IsResponseMsg(m.GetType()) {
			return false
		}
	}
	return len(r.Messages) > 0
}
