package raft

import (
	"fmt"
	"slices"

	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"
	"gregor/internal/protocol/ident"

	pb "go.etcd.io/raft/v3/raftpb"
)

// configured returns the voter set that applies until the log contains a voter set.
func configured(o *Options) metalog.VoterSet {
	if len(o.Voters) == 0 && !o.Follow {
		return metalog.VoterSet{Voters: []journal.Voter{{ID: o.NodeID}}}
	}
	return metalog.VoterSet{Voters: metalog.SortVoters(slices.Clone(o.Voters))}
}

func raftIDs(s metalog.VoterSet) []uint64 {
	ids := make([]uint64, len(s.Voters))
	for i, v := range s.Voters {
		ids[i] = raftID(v.ID)
	}
	return ids
}

// confChanges returns the Raft configuration changes that turn the first voter set into the second.
// Each change adds or removes one voter. Additions come first, so that the set is never empty.
func confChanges(s, to metalog.VoterSet) (steps []*pb.ConfChangeSingle) {
	for _, v := range to.Voters {
		if s.Find(v.ID) == nil {
			steps = append(steps, &pb.ConfChangeSingle{Type: new(pb.ConfChangeAddNode), NodeId: new(raftID(v.ID))})
		}
	}
	for _, v := range s.Voters {
		if to.Find(v.ID) == nil {
			steps = append(steps, &pb.ConfChangeSingle{Type: new(pb.ConfChangeRemoveNode), NodeId: new(raftID(v.ID))})
		}
	}
	return steps
}

// applyChange validates a change, and returns the resulting voter set. It does not modify s.
func applyChange(s metalog.VoterSet, change journal.VoterChange) (metalog.VoterSet, error) {
	next := metalog.VoterSet{Version: s.Version, Voters: slices.Clone(s.Voters)}
	at := func(key journal.VoterKey) (int, error) {
		i := slices.IndexFunc(next.Voters, func(v journal.Voter) bool { return v.ID == key.ID && v.DirectoryID == key.DirectoryID })
		if i < 0 {
			return i, fmt.Errorf("%w: %d with directory id %s", journal.ErrVoterNotFound, key.ID, ident.UUID(key.DirectoryID))
		}
		return i, nil
	}
	switch {
	case change.Add != nil:
		if s.Find(change.Add.ID) != nil {
			return s, fmt.Errorf("%w: %d", journal.ErrDuplicateVoter, change.Add.ID)
		}
		next.Voters = metalog.SortVoters(append(next.Voters, *change.Add))
	case change.Remove != nil:
		i, err := at(*change.Remove)
		if err != nil {
			return s, err
		}
		if len(next.Voters) == 1 {
			return s, journal.ErrLastVoter
		}
		next.Voters = slices.Delete(next.Voters, i, i+1)
	case change.Update != nil:
		i, err := at(journal.VoterKey{ID: change.Update.ID, DirectoryID: change.Update.DirectoryID})
		if err != nil {
			return s, err
		}
		if len(change.Update.Endpoints) == 0 {
			return s, fmt.Errorf("%w: voter %d without an endpoint", journal.ErrInvalidVoter, change.Update.ID)
		}
		next.Voters[i] = *change.Update
	}
	return next, nil
}

func sameVoters(s, t metalog.VoterSet) bool {
	return s.Version == t.Version && slices.EqualFunc(s.Voters, t.Voters, func(a, b journal.Voter) bool {
		return a.ID == b.ID && a.DirectoryID == b.DirectoryID && sameEndpoints(a.Endpoints, b.Endpoints)
	})
}

// sameEndpoints compares endpoints in any order, because Apache Kafka does not keep the order.
func sameEndpoints(a, b []journal.Endpoint) bool {
	return len(a) == len(b) && !slices.ContainsFunc(a, func(e journal.Endpoint) bool { return !slices.Contains(b, e) })
}

// warnOfOtherVoters warns if controller.quorum.voters differs from the previous run, because nodes
// with different lists can elect two leaders. A difference is not an error, since the operator may
// have changed the list on all nodes while they were stopped.
func (e *eventLoop) warnOfOtherVoters() {
	before := e.quorum.VoterIDs()
	if now := e.voters.IDs(); e.voters.Version == 0 && before != nil && !slices.Equal(before, now) {
		e.o.Logger.Warn("controller.quorum.voters has changed: the cluster can split in two", "before", before, "now", now,
			"action",
			"unless all controllers were stopped and have this list, stop this node and restore the old one; change voters with add-controller and remove-controller of gregor metadata-quorum")
	}
}
