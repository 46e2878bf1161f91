package raft

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"gregor/internal/base/vfs"
	"gregor/internal/controller/journal"
)

// quorumState is the file quorum-state in Kafka's format, version 0: the state that a voter must not lose. Kafka clears votedId
// when it knows the leader; gregor keeps it, and Kafka can read that.
type quorumState struct {
	ClusterID     string  `json:"clusterId"`
	LeaderID      int32   `json:"leaderId"`
	LeaderEpoch   int32   `json:"leaderEpoch"`
	VotedID       int32   `json:"votedId"`
	AppliedOffset int64   `json:"appliedOffset"`
	CurrentVoters []voter `json:"currentVoters"`
	DataVersion   int     `json:"data_version"`

	// Joining is gregor's field, which Kafka ignores: this voter may have forgotten votes and acknowledgements, see joining. 0:
	// it asks the others for their epochs. Above 0: it does not vote until it has an entry of a later epoch.
	Joining *int32 `json:"gregorJoining,omitempty"`
	// NewVoter is gregor's field: this voter has begun with Options.NeverVoted, and has not caught up with a leader yet.
	NewVoter bool `json:"gregorNewVoter,omitempty"`
	// Observer is gregor's field: the whole log is committed, because this node did not vote when it wrote it.
	Observer bool `json:"gregorObserver,omitempty"`
}

type voter struct {
	VoterID int32 `json:"voterId"`
}

const quorumStateFile = "quorum-state"

// maxEpoch is far below the largest number, so that elections never exceed it.
const maxEpoch = 1<<31 - 1<<20

// readQuorumState returns the state in dir. If there is none, found is false, and the state has epoch 0 and no vote.
func readQuorumState(fsys vfs.FS, dir string) (state quorumState, found bool, err error) {
	none := quorumState{LeaderID: -1, VotedID: -1}
	path := filepath.Join(dir, quorumStateFile)
	text, err := readFile(fsys, path)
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
	if state.LeaderEpoch < 0 || state.LeaderEpoch > maxEpoch || state.VotedID < -1 || state.DataVersion < 0 || state.DataVersion > 1 || state.Joining != nil && (*state.Joining < 0 || *state.Joining > maxEpoch) {
		return none, true, fmt.Errorf("%w: %s: leaderEpoch %d, votedId %d, data_version %d", journal.ErrCorrupt, path, state.LeaderEpoch, state.VotedID, state.DataVersion)
	}
	return state, true, nil
}

// warnOfOtherVoters compares the configured voters with those of the last run. Nodes with different lists can elect two leaders. It is
// no error: people may have changed the list on all nodes while they were stopped.
func (e *Engine) warnOfOtherVoters() {
	var before []int32
	for _, v := range e.quorum.CurrentVoters {
		before = append(before, v.VoterID)
	}
	slices.Sort(before)
	if now := e.voters.ids(); e.voters.version == 0 && before != nil && !slices.Equal(before, now) {
		e.o.Logger.Warn("controller.quorum.voters has changed: the cluster can split in two", "before", before, "now", now,
			"action", "unless all controllers were stopped and have this list, stop this node and restore the old one; change voters with add-controller and remove-controller of gregor metadata-quorum")
	}
}

func (s quorumState) write(fsys vfs.FS, dir string) error {
	s.DataVersion = 0 // Apache Kafka refuses version 1 without a field that is not kept here
	if s.CurrentVoters == nil {
		s.CurrentVoters = []voter{} // Apache Kafka does not start with null
	}
	text, err := json.Marshal(s)
	if err != nil {
		return err
	}
	return vfs.ReplaceFile(fsys, filepath.Join(dir, quorumStateFile), text, vfs.Synced)
}

func readFile(fsys vfs.FS, path string) ([]byte, error) {
	f, err := fsys.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	b := make([]byte, size)
	if _, err := f.ReadAt(b, 0); err != nil && size > 0 {
		return nil, err
	}
	return b, nil
}
