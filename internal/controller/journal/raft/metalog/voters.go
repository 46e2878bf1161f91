package metalog

import (
	"fmt"
	"slices"

	"gregor/internal/controller/journal"
	"gregor/internal/protocol/record"
)

// VoterSet is the set of voters that applies from some position in the log.
//
// A node uses the newest set in its log, whether committed or not (Ongaro's dissertation, section
// 4.1). A restarted node does not know which entries are committed. If it fell back to an older
// set, a minority of the current voters could elect it.
type VoterSet struct {
	// Version is kraft.version. It is 0 if the set comes from the configuration.
	Version int16
	// Voters is sorted by node id.
	Voters []journal.Voter
	// Offset is the offset of the batch that contains the set, or the last offset of the snapshot
	// that the set was read from.
	Offset int64

	// withVersion is true if the set comes from a log batch that also contains a KRaftVersion
	// record.
	withVersion bool
	// Removed lists the voters of the previous set that this set omits. It is empty for a set that
	// was read from a snapshot.
	Removed []journal.Voter
}

// votersAt is a voter set together with the Raft index of the entry that contains it.
type votersAt struct {
	index uint64
	set   VoterSet
}

// SortVoters sorts voters in place by node id, and returns the slice.
func SortVoters(voters []journal.Voter) []journal.Voter {
	slices.SortFunc(voters, func(a, b journal.Voter) int { return int(a.ID) - int(b.ID) })
	return voters
}

// Find returns the voter with the given node id, or nil.
func (s VoterSet) Find(id int32) *journal.Voter {
	for i := range s.Voters {
		if s.Voters[i].ID == id {
			return &s.Voters[i]
		}
	}
	return nil
}

// IDs returns the node ids of the voters in a new slice.
func (s VoterSet) IDs() []int32 {
	ids := make([]int32, len(s.Voters))
	for i, v := range s.Voters {
		ids[i] = v.ID
	}
	return ids
}

// Has reports whether the set contains the given node id and directory id. A voter without a
// directory id matches any directory.
func (s VoterSet) Has(id int32, dir journal.DirectoryID) bool {
	v := s.Find(id)
	return v != nil && (v.DirectoryID == journal.DirectoryID{} || v.DirectoryID == dir)
}

// Others returns all voters except the voter with the given node id.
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

// with returns the set that results from applying a control record to s. ok is false for record
// types that do not affect the voters.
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

// MayStillVote reports whether the node was removed from the voters by a change that is not
// committed yet. The committed argument is the log's high watermark.
func (s VoterSet) MayStillVote(id int32, committed int64) bool {
	return s.Offset >= committed && slices.ContainsFunc(s.Removed, func(v journal.Voter) bool { return v.ID == id })
}

// Voters returns the newest voter set in the log, whether committed or not.
func (l *Log) Voters() VoterSet {
	if n := len(l.changes); n > 0 {
		return l.changes[n-1].set
	}
	return l.base
}

// votersUpTo returns the voter set that applies after the entry at the given Raft index.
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
