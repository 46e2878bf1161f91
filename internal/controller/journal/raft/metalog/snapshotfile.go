package metalog

import (
	"errors"
	"fmt"
	"path/filepath"

	"gregor/internal/base/vfs"
	"gregor/internal/controller/journal"
	"gregor/internal/protocol/record"
)

// WriteSnapshotFile replaces a file outside of any log with a snapshot in Kafka's format, atomically and durably. Only its owner may
// read it, because metadata has credentials. The name need not tell the offset: the header has the end where others have a Raft index.
func WriteSnapshotFile(fsys vfs.FS, path string, s journal.Snapshot) error {
	part := path + vfs.TmpSuffix
	f, err := vfs.CreatePrivate(fsys, part)
	if err != nil {
		return err
	}
	w := checkpointWriter{file: f, epoch: s.Epoch, nowMs: s.TimestampMs}
	err = w.write(snapshotHeader{lastContainedMs: s.TimestampMs, raftIndex: uint64(s.LastOffset + 1)}, s.Values)
	if err == nil {
		err = f.Sync()
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return errors.Join(fmt.Errorf("%s: %w", part, err), fsys.Remove(part))
	}
	if err := fsys.Rename(part, path); err != nil {
		return err
	}
	return fsys.SyncDir(filepath.Dir(path))
}

// ReadSnapshotFile opens a file of WriteSnapshotFile. Damage after the header is reported by Values.
func ReadSnapshotFile(fsys vfs.FS, path string) (journal.Snapshot, error) {
	header, err := readCheckpointHeader(fsys, path)
	if err != nil {
		return journal.Snapshot{}, err
	}
	f, err := fsys.Open(path)
	if err != nil {
		return journal.Snapshot{}, err
	}
	defer f.Close()
	first := make(record.Batch, record.HeaderSize)
	if _, err := f.ReadAt(first, 0); err != nil {
		return journal.Snapshot{}, fmt.Errorf("%s: %w", path, err)
	}
	return journal.Snapshot{
		LastOffset: int64(header.raftIndex) - 1, Epoch: first.LeaderEpoch(), TimestampMs: header.lastContainedMs, Values: readCheckpoint(fsys, path),
	}, nil
}
