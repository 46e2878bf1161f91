package metalog

import (
	"fmt"
	"slices"

	"gregor/internal/controller/journal"
	"gregor/internal/protocol/record"
)

// VoterSet is the set of voters from an entry of the log on. A node uses the newest set in its log, committed or not, as in
// Ongaro's dissertation (4.1): after a restart a node does not know which entries are committed, and with an older set a
// minority could elect it.
type VoterSet struct {
	Version int16           // kraft.version: 0 if the set comes from the configuration
	Voters  []journal.Voter // by id
	Offset  int64           // of the change with this set; for the set of a snapshot, the snapshot's end

	// Only the set of a batch in the log has these.
	withVersion bool            // the batch has a KRaftVersion record too
	Removed     []journal.Voter // the voters of the set before that are not in this one
}

// votersAt is a set of voters with the index of its entry.
type votersAt struct {
	index uint64
	set   VoterSet
}

func SortVoters(voters []journal.Voter) []journal.Voter {
	slices.SortFunc(voters, func(a, b journal.Voter) int { return int(a.ID) - int(b.ID) })
	return voters
}

func (s VoterSet) Find(id int32) *journal.Voter {
	for i := range s.Voters {
		if s.Voters[i].ID == id {
			return &s.Voters[i]
		}
	}
	return nil
}

func (s VoterSet) IDs() []int32 {
	ids := make([]int32, len(s.Voters))
	for i, v := range s.Voters {
		ids[i] = v.ID
	}
	return ids
}

// Has reports whether a node with this directory is one of the voters.
func (s VoterSet) Has(id int32, dir journal.DirectoryID) bool {
	v := s.Find(id)
	return v != nil && (v.DirectoryID == journal.DirectoryID{} || v.DirectoryID == dir)
}

// Others returns the voters except one.
func (s VoterSet) Others(id int32) []journal.Voter {
	return slices.DeleteFunc(slices.Clone(s.Voters), func(v journal.Voter) bool { return v.ID == id })
}

// record returns the set as the value of a control record.
func (s VoterSet) record() record.Voters {
	r := record.Voters{}
	for _, v := range s.Voters {
		n := record.VoterNode{ID: v.ID, DirectoryID: v.DirectoryID, MaxSupportedVersion: 1}
		for _, e := range v.Endpoints {
			n.Endpoints = append(n.Endpoints, record.VoterEndpoint(e))
		}
		r.Voters = append(r.Voters, n)
	}
	return r
}

// with returns the set after a control record of the log or of a snapshot. ok says whether the record changes the voters.
func (s VoterSet) with(kind record.ControlType, value []byte) (next VoterSet, ok bool, err error) {
	switch kind {
	case record.ControlKRaftVersion:
		v, err := record.ParseKRaftVersion(value)
		if err != nil {
			return s, false, err
		}
		return VoterSet{Version: v.KRaftVersion, Voters: s.Voters}, true, nil
	case record.ControlKRaftVoters:
		v, err := record.ParseVoters(value)
		if err != nil {
			return s, false, err
		}
		next = VoterSet{Version: max(1, s.Version)}
		for _, n := range v.Voters {
			if n.ID < 0 || next.Find(n.ID) != nil {
				return s, false, fmt.Errorf("voter %d is listed twice or has an invalid id", n.ID)
			}
			voter := journal.Voter{ID: n.ID, DirectoryID: n.DirectoryID}
			for _, e := range n.Endpoints {
				voter.Endpoints = append(voter.Endpoints, journal.Endpoint(e))
			}
			next.Voters = append(next.Voters, voter)
		}
		if len(next.Voters) == 0 {
			return s, false, fmt.Errorf("the list of voters is empty")
		}
		SortVoters(next.Voters)
		return next, true, nil
	}
	return s, false, nil
}

// MayStillVote reports whether this set removes a node, and is not below the high watermark.
func (s VoterSet) MayStillVote(id int32, committed int64) bool {
	return s.Offset >= committed && slices.ContainsFunc(s.Removed, func(v journal.Voter) bool { return v.ID == id })
}

// Voters returns the voters of the newest change, committed or not.
func (l *Log) Voters() VoterSet {
	if n := len(l.changes); n > 0 {
		return l.changes[n-1].set
	}
	return l.base
}

// votersUpTo returns the voters after an entry.
func (l *Log) votersUpTo(index uint64) VoterSet {
	set := l.base
	for _, c := range l.changes {
		if c.index <= index {
			set = c.set
		}
	}
	return set
}

// HasVersion reports whether a batch after the newest snapshot has a KRaftVersion record.
func (l *Log) HasVersion() bool {
	return slices.ContainsFunc(l.changes, func(c votersAt) bool { return c.set.withVersion })
}

// ChangesVotersAfter reports whether an entry after the given Raft index changes the voters.
func (l *Log) ChangesVotersAfter(index uint64) bool {
	return len(l.changes) > 0 && l.changes[len(l.changes)-1].index > index
}
