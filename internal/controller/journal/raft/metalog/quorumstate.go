package metalog

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"path/filepath"
	"slices"

	"gregor/internal/base/vfs"
	"gregor/internal/controller/journal"
)

// QuorumState is the content of the file quorum-state, in version 0 of Kafka's format. It contains
// the epoch and the vote, which a voter must never lose.
//
// Apache Kafka can read the file, despite two differences:
//   - gregor keeps votedId once the leader is known, whereas Kafka clears it.
//   - gregor adds fields whose JSON names start with "gregor". Kafka ignores them.
type QuorumState struct {
	ClusterID     string       `json:"clusterId"`
	LeaderID      int32        `json:"leaderId"`
	LeaderEpoch   int32        `json:"leaderEpoch"`
	VotedID       int32        `json:"votedId"`
	AppliedOffset int64        `json:"appliedOffset"`
	CurrentVoters []StateVoter `json:"currentVoters"`
	DataVersion   int          `json:"data_version"`

	// Joining is not nil while this voter may have forgotten its earlier votes and
	// acknowledgements, for example after losing its disk.
	//
	//   - 0 means that it is still asking the other voters for their epochs.
	//   - Any other value is an epoch. The voter does not vote until its log has an entry of a
	//     later epoch.
	Joining *int32 `json:"gregorJoining,omitempty"`
	// NewVoter is true if this voter was newly added to an existing quorum, and has not caught up
	// with a leader yet. Until then it may vote, but does not campaign.
	NewVoter bool `json:"gregorNewVoter,omitempty"`
	// Observer is true if the node wrote the metadata log in this directory as an observer. Such a
	// log contains only committed records.
	Observer bool `json:"gregorObserver,omitempty"`
}

// StateVoter is an element of the voter list in quorum-state.
type StateVoter struct {
	VoterID int32 `json:"voterId"`
}

// QuorumStateFile is the name of the file that stores a QuorumState.
const QuorumStateFile = "quorum-state"

// MaxEpoch is the highest valid epoch. It leaves a wide margin below the limit of int32, so that
// incrementing an epoch cannot overflow.
const MaxEpoch = 1<<31 - 1<<20

// ReadQuorumState returns the state in dir. If there is none, found is false, and the state has
// epoch 0 and no vote.
func ReadQuorumState(fsys vfs.FS, dir string) (state QuorumState, found bool, err error) {
	none := QuorumState{LeaderID: -1, VotedID: -1}
	path := filepath.Join(dir, QuorumStateFile)
	text, err := vfs.ReadFile(fsys, path, math.MaxInt64)
	if errors.Is(err, fs.ErrNotExist) {
		return none, false, nil
	}
	if err != nil {
		return none, false, err
	}
	state = none
	if err := json.Unmarshal(text, &state); err != nil {
		return none, true, fmt.Errorf("%w: %s: %v", journal.ErrCorrupt, path, err)
	}
	if state.LeaderEpoch < 0 || state.LeaderEpoch > MaxEpoch || state.VotedID < -1 || state.DataVersion < 0 ||
		state.DataVersion > 1 || state.Joining != nil && (*state.Joining < 0 || *state.Joining > MaxEpoch) {
		return none, true, fmt.Errorf("%w: %s: leaderEpoch %d, votedId %d, data_version %d",
			journal.ErrCorrupt, path, state.LeaderEpoch, state.VotedID, state.DataVersion)
	}
	return state, true, nil
}

// Write atomically and durably replaces the file quorum-state in dir.
func (s QuorumState) Write(fsys vfs.FS, dir string) error {
	s.DataVersion = 0 // Version 1 requires a field that QuorumState does not store.
	if s.CurrentVoters == nil {
		s.CurrentVoters = []StateVoter{} // Apache Kafka fails to start if the list is null.
	}
	text, err := json.Marshal(s)
	if err != nil {
		return err
	}
	// Sync the file, because the caller sends its vote when Write returns. A node that forgot its
	// vote in a power failure could vote again in the same epoch, and two leaders could be elected.
	return vfs.ReplaceFile(fsys, filepath.Join(dir, QuorumStateFile), text, vfs.Synced)
}

// VoterIDs returns the ids in CurrentVoters, in ascending order.
func (s QuorumState) VoterIDs() (ids []int32) {
	for _, v := range s.CurrentVoters {
		ids = append(ids, v.VoterID)
	}
	slices.Sort(ids)
	return ids
}

// StateVoters converts node ids to a value for QuorumState.CurrentVoters.
func StateVoters(ids []int32) (voters []StateVoter) {
	for _, id := range ids {
		voters = append(voters, StateVoter{id})
	}
	return voters
}
