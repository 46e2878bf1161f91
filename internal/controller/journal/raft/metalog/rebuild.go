package metalog

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"gregor/internal/base/vfs"
	"gregor/internal/controller/journal"
	"gregor/internal/storage/log/logfile"
)

// Rebuilt is a metadata log that `gregor recover` has made.
type Rebuilt struct {
	Snapshot journal.Snapshot // at an offset and an epoch above all that the old log has
	Voter    journal.Voter    // the only one
	Former   []journal.Voter  // it adds them again when they have caught up
	Reason   string           // is stored in the copy of the old log, which is set aside
}

// Rebuild replaces the metadata log in dir, which is metadata.log.dir. The caller must hold the directory's lock.
//
// The rename of the snapshot is the one step that changes the state. Before it the old log is whole. After it a node takes its
// voters and its epoch from the snapshot, and the segments before the snapshot do not count.
func Rebuild(fsys vfs.FS, dir string, r Rebuilt) error {
	c := Checkpoint{End: r.Snapshot.LastOffset + 1, Epoch: r.Snapshot.Epoch, Index: uint64(r.Snapshot.LastOffset + 1)}
	if c.Epoch > MaxEpoch || c.Index > 1<<62 {
		return fmt.Errorf("a metadata log cannot begin at offset %d and epoch %d", c.End, c.Epoch)
	}
	logDir := filepath.Join(dir, TopicDir)
	if _, err := fsys.Stat(logDir); !errors.Is(err, fs.ErrNotExist) {
		aside, err := CopyAside(fsys, logDir)
		if err == nil {
			err = logfile.WriteSetAsideReason(fsys, aside, r.Reason)
		}
		if err != nil {
			return fmt.Errorf("cannot set a copy of %s aside: %w. The log is unchanged. If the disk is full, make room for the copy", logDir, err)
		}
	}
	if err := fsys.MkdirAll(logDir); err != nil {
		return err
	}
	if err := fsys.SyncDir(dir); err != nil {
		return err
	}
	if err := WriteFormerVoters(fsys, logDir, r.Former); err != nil {
		return err
	}
	voters := VoterSet{Version: 1, Voters: []journal.Voter{r.Voter}}
	if err := WriteCheckpoint(fsys, logDir, c, voters, r.Snapshot, r.Snapshot.TimestampMs); err != nil {
		return err
	}
	state := QuorumState{LeaderID: -1, LeaderEpoch: c.Epoch, VotedID: -1, CurrentVoters: []StateVoter{{VoterID: r.Voter.ID}}}
	if err := state.Write(fsys, logDir); err != nil {
		return err
	}
	return removeAllBefore(fsys, logDir, c)
}

// SnapshotName returns the name of a snapshot's file in the directory of a log.
func SnapshotName(id journal.SnapshotID) string {
	return Checkpoint{End: id.End, Epoch: id.Epoch}.Name()
}

// SetAsideBeforeRecovery makes a file of WriteSnapshotFile a metadata log that is set aside in its directory, if a recovery lies
// between it and an epoch. It returns that log's path, or "". A file that cannot be read is left.
func SetAsideBeforeRecovery(fsys vfs.FS, path string, epoch int32) (string, error) {
	s, err := ReadSnapshotFile(fsys, path)
	if err != nil || int64(s.Epoch)+RecoveryEpochGap > int64(epoch) {
		return "", nil
	}
	dir := filepath.Dir(path)
	aside := AsideName(filepath.Join(dir, TopicDir)) + "-stray"
	if err := fsys.MkdirAll(aside); err != nil {
		return "", err
	}
	if err := fsys.SyncDir(dir); err != nil {
		return "", err
	}
	if err := fsys.Rename(path, filepath.Join(aside, SnapshotName(journal.SnapshotID{End: s.LastOffset + 1, Epoch: s.Epoch}))); err != nil {
		return "", errors.Join(err, fsys.RemoveAll(aside))
	}
	if err := fsys.SyncDir(aside); err != nil {
		return "", err
	}
	return aside, logfile.WriteSetAsideReason(fsys, aside, "gregor recover has replaced this metadata")
}

// removeAllBefore removes the segments, from the last to the first so that a crash leaves no gap, and the other snapshots.
func removeAllBefore(fsys vfs.FS, logDir string, keep Checkpoint) error {
	files, err := fsys.ReadDir(logDir)
	if err != nil {
		return err
	}
	for i := len(files) - 1; i >= 0; i-- {
		name := files[i].Name()
		base, isSegment := parseSegmentName(name)
		_, isSnapshot := parseCheckpointName(name)
		switch {
		case isSegment:
			err = removeSegment(fsys, logDir, base)
		case isSnapshot && name != keep.Name(), name == "leader-epoch-checkpoint":
			err = fsys.Remove(filepath.Join(logDir, name))
		default:
			continue
		}
		if err == nil {
			err = fsys.SyncDir(logDir)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
