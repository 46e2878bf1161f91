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

// QuorumState is the file quorum-state in Kafka's format, version 0: the state that a voter must not lose. Kafka clears votedId
// when it knows the leader; gregor keeps it, and Kafka can read that.
type QuorumState struct {
	ClusterID     string       `json:"clusterId"`
	LeaderID      int32        `json:"leaderId"`
	LeaderEpoch   int32        `json:"leaderEpoch"`
	VotedID       int32        `json:"votedId"`
	AppliedOffset int64        `json:"appliedOffset"`
	CurrentVoters []StateVoter `json:"currentVoters"`
	DataVersion   int          `json:"data_version"`

	// Joining is gregor's field, which Kafka ignores: this voter may have forgotten votes and acknowledgements, see joining. 0:
	// it asks the others for their epochs. Above 0: it does not vote until it has an entry of a later epoch.
	Joining *int32 `json:"gregorJoining,omitempty"`
	// NewVoter is gregor's field: this voter has begun with Options.NeverVoted, and has not caught up with a leader yet.
	NewVoter bool `json:"gregorNewVoter,omitempty"`
	// Observer is gregor's field: the whole log is committed, because this node did not vote when it wrote it.
	Observer bool `json:"gregorObserver,omitempty"`
}

type StateVoter struct {
	VoterID int32 `json:"voterId"`
}

const QuorumStateFile = "quorum-state"

// MaxEpoch is far below the largest number, so that elections never exceed it.
const MaxEpoch = 1<<31 - 1<<20

// ReadQuorumState returns the state in dir. If there is none, found is false, and the state has epoch 0 and no vote.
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
	if state.LeaderEpoch < 0 || state.LeaderEpoch > MaxEpoch || state.VotedID < -1 || state.DataVersion < 0 || state.DataVersion > 1 || state.Joining != nil && (*state.Joining < 0 || *state.Joining > MaxEpoch) {
		return none, true, fmt.Errorf("%w: %s: leaderEpoch %d, votedId %d, data_version %d", journal.ErrCorrupt, path, state.LeaderEpoch, state.VotedID, state.DataVersion)
	}
	return state, true, nil
}

func (s QuorumState) Write(fsys vfs.FS, dir string) error {
	s.DataVersion = 0 // Apache Kafka refuses version 1 without a field that is not kept here
	if s.CurrentVoters == nil {
		s.CurrentVoters = []StateVoter{} // Apache Kafka does not start with null
	}
	text, err := json.Marshal(s)
	if err != nil {
		return err
	}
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
