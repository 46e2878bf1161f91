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

// Rebuilt describes the new metadata log that gregor recover passes to Rebuild.
type Rebuilt struct {
	// Snapshot is the recovered metadata. Its offset and epoch must be higher than any in the old
	// log.
	Snapshot journal.Snapshot
	// Voter is the only voter of the new log.
	Voter journal.Voter
	// Former lists the other voters of the old quorum. They become voters again once they have
	// caught up with the new log.
	Former []journal.Voter
	// Reason explains the rebuild to operators. It is stored with the backup copy of the old log.
	Reason string
}

// Rebuild backs up the metadata log in dir, and then replaces the log with r. dir is
// metadata.log.dir, and the caller must have locked it.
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
			return fmt.Errorf("cannot set a copy of %s aside: %w. The log is unchanged. If the disk is full, make room for the copy",
				logDir, err)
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
	// The rebuild takes effect when WriteCheckpoint renames the snapshot into place. A crash before
	// the rename leaves the old log intact. After the rename, a starting node takes its voters and
	// its epoch from the snapshot, and ignores the older segments.
	//
	// The backup of the old log and the list of former voters must already be on disk, because they
	// cannot be reconstructed later.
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

// SetAsideBeforeRecovery backs up the snapshot file at path if the file predates a run of `gregor
// recover`. That command raises the metadata epoch by at least RecoveryEpochGap, so such a file is
// at least that far behind the current epoch.
//
// The file is moved into a new subdirectory, whose path is returned. If there was no recovery, or
// the file is unreadable, it stays in place and the result is "".
func SetAsideBeforeRecovery(fsys vfs.FS, path string, epoch int32) (string, error) {
	s, err := ReadSnapshotFile(fsys, path)
	if err != nil || int64(s.Epoch)+RecoveryEpochGap > int64(epoch) {
		return "", nil
	}
	dir := filepath.Dir(path)
	aside := AsideName(filepath.Join(dir, TopicDir)) + logfile.StrayDirSuffix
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

// removeAllBefore removes all segments, and all snapshots except keep. It works from the last file
// to the first, so that a crash leaves no gap between segments.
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
		case isSnapshot && name != keep.Name(), name == logfile.EpochCheckpointFile:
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
