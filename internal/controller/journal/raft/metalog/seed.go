package metalog

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"

	"gregor/internal/base/vfs"
	"gregor/internal/controller/journal"
	"gregor/internal/storage/log/logfile"
)

// Seed atomically creates a metadata log that contains only the snapshot s, for a voter of a static
// quorum. All voters must get the same snapshot. Their first leader will have an epoch above the
// given epoch.
//
// dir is metadata.log.dir, and must not be in use. If it already has a different log, that log is
// renamed and kept.
func Seed(fsys vfs.FS, dir string, s journal.Snapshot, epoch int32, voters []int32) error {
	c := Checkpoint{End: s.LastOffset + 1, Epoch: s.Epoch, Index: uint64(s.LastOffset + 1)}
	voters = slices.Sorted(slices.Values(voters))
	held, err := Inspect(fsys, dir, journal.Mark{})
	if err != nil {
		return err
	}
	isStaticVoter := !held.Observer && len(held.Voters) == 0 && slices.Equal(held.LastVoters, voters)
	if isStaticVoter && !held.Damaged && held.EndOffset == c.End && held.LastEpoch == c.Epoch {
		// An earlier call has already seeded the log, but may have been interrupted before its
		// final sync.
		return fsys.SyncDir(dir)
	}
	if err := SetAside(fsys, dir, "the metadata from ZooKeeper has replaced it"); err != nil {
		return err
	}
	logDir := filepath.Join(dir, TopicDir)
	part := AsideName(logDir) + logfile.DeleteDirSuffix
	if err := fsys.MkdirAll(part); err != nil {
		return err
	}
	if err := WriteCheckpoint(fsys, part, c, VoterSet{}, s, s.TimestampMs); err != nil {
		return err
	}
	state := QuorumState{LeaderID: -1, LeaderEpoch: max(epoch, c.Epoch), VotedID: -1}
	state.CurrentVoters = StateVoters(voters)
	if err := state.Write(fsys, part); err != nil {
		return err
	}
	if err := fsys.Rename(part, logDir); err != nil {
		return err
	}
	return fsys.SyncDir(dir)
}

// SetAside renames the metadata log in dir, if there is one, so that no node opens it. dir is
// metadata.log.dir, and must not be in use.
func SetAside(fsys vfs.FS, dir, reason string) error {
	removeIncompleteCopies(fsys, dir)
	logDir := filepath.Join(dir, TopicDir)
	if _, err := fsys.Stat(logDir); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err := logfile.WriteSetAsideReason(fsys, logDir, reason); err != nil {
		return err
	}
	if err := fsys.Rename(logDir, AsideName(logDir)+logfile.StrayDirSuffix); err != nil {
		return err
	}
	return fsys.SyncDir(dir)
}
