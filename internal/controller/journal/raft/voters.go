package raft

import (
	"fmt"
	"slices"

	"gregor/internal/controller/journal"
	"gregor/internal/protocol/record"

	pb "go.etcd.io/raft/v3/raftpb"
)

// voterSet is the set of voters from an entry of the log on. A node uses the newest set in its log, committed or not, as in
// Ongaro's dissertation (4.1): after a restart a node does not know which entries are committed, and with an older set a
// minority could elect it.
type voterSet struct {
	version int16           // kraft.version: 0 if the set comes from the configuration
	voters  []journal.Voter // by id
	offset  int64           // of the change with this set; for the set of a snapshot, the snapshot's end

	// Only the set of a batch in the log has these.
	withVersion bool            // the batch has a KRaftVersion record too
	removed     []journal.Voter // the voters of the set before that are not in this one
}

// votersAt is a set of voters with the index of its entry.
type votersAt struct {
	index uint64
	set   voterSet
}

func configured(o *Options) voterSet {
	if len(o.Voters) == 0 && !o.Follow {
		return voterSet{voters: []journal.Voter{{ID: o.NodeID}}}
	}
	return voterSet{voters: sorted(slices.Clone(o.Voters))}
}

func sorted(voters []journal.Voter) []journal.Voter {
	slices.SortFunc(voters, func(a, b journal.Voter) int { return int(a.ID) - int(b.ID) })
	return voters
}

func (s voterSet) find(id int32) *journal.Voter {
	for i := range s.voters {
		if s.voters[i].ID == id {
			return &s.voters[i]
		}
	}
	return nil
}

func (s voterSet) ids() []int32 {
	ids := make([]int32, len(s.voters))
	for i, v := range s.voters {
		ids[i] = v.ID
	}
	return ids
}

func (s voterSet) raftIDs() []uint64 {
	ids := make([]uint64, len(s.voters))
	for i, v := range s.voters {
		ids[i] = raftID(v.ID)
	}
	return ids
}

// has reports whether a node with this directory is one of the voters.
func (s voterSet) has(id int32, dir journal.DirectoryID) bool {
	v := s.find(id)
	return v != nil && (v.DirectoryID == journal.DirectoryID{} || v.DirectoryID == dir)
}

// others returns the voters except one.
func (s voterSet) others(id int32) []journal.Voter {
	return slices.DeleteFunc(slices.Clone(s.voters), func(v journal.Voter) bool { return v.ID == id })
}

// changesTo returns the changes from s to another set for the Raft library, one voter each. All additions come before the
// removals.
func (s voterSet) changesTo(to voterSet) (steps []*pb.ConfChangeSingle) {
	for _, v := range to.voters {
		if s.find(v.ID) == nil {
			steps = append(steps, &pb.ConfChangeSingle{Type: new(pb.ConfChangeAddNode), NodeId: new(raftID(v.ID))})
		}
	}
	for _, v := range s.voters {
		if to.find(v.ID) == nil {
			steps = append(steps, &pb.ConfChangeSingle{Type: new(pb.ConfChangeRemoveNode), NodeId: new(raftID(v.ID))})
		}
	}
	return steps
}

// record returns the set as the value of a control record.
func (s voterSet) record() record.Voters {
	r := record.Voters{}
	for _, v := range s.voters {
		n := record.VoterNode{ID: v.ID, DirectoryID: v.DirectoryID, MaxSupportedVersion: 1}
		for _, e := range v.Endpoints {
			n.Endpoints = append(n.Endpoints, record.VoterEndpoint(e))
		}
		r.Voters = append(r.Voters, n)
	}
	return r
}

// with returns the set after a control record of the log or of a snapshot. ok says whether the record changes the voters.
func (s voterSet) with(kind record.ControlType, value []byte) (next voterSet, ok bool, err error) {
	switch kind {
	case record.ControlKRaftVersion:
		v, err := record.ParseKRaftVersion(value)
		if err != nil {
			return s, false, err
		}
		return voterSet{version: v.KRaftVersion, voters: s.voters}, true, nil
	case record.ControlKRaftVoters:
		v, err := record.ParseVoters(value)
		if err != nil {
			return s, false, err
		}
		next = voterSet{version: max(1, s.version)}
		for _, n := range v.Voters {
			if n.ID < 0 || next.find(n.ID) != nil {
				return s, false, fmt.Errorf("voter %d is listed twice or has an invalid id", n.ID)
			}
			voter := journal.Voter{ID: n.ID, DirectoryID: n.DirectoryID}
			for _, e := range n.Endpoints {
				voter.Endpoints = append(voter.Endpoints, journal.Endpoint(e))
			}
			next.voters = append(next.voters, voter)
		}
		if len(next.voters) == 0 {
			return s, false, fmt.Errorf("the list of voters is empty")
		}
		sorted(next.voters)
		return next, true, nil
	}
	return s, false, nil
}
