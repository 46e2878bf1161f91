package metalog

import (
	"gregor/internal/base/vfs"
	"gregor/internal/controller/journal"
)

// WriteSnapshotFile atomically and durably writes a snapshot in Kafka's format to a file outside
// any log. Only the file's owner may read it, because metadata contains credentials.
//
// A snapshot's end offset is normally part of its file name. This file may have any name, so the
// offset is stored in the header's raftIndex field.
func WriteSnapshotFile(fsys vfs.FS, path string, s journal.Snapshot) error {
	w := checkpointWriter{epoch: s.Epoch, nowMs: s.TimestampMs, values: s.Values}
	w.header = snapshotHeader{lastContainedMs: s.TimestampMs, raftIndex: uint64(s.LastOffset + 1)}
	return w.writeFile(fsys, path, vfs.AtomicOptions{Private: true})
}

// ReadSnapshotFile opens a file written by WriteSnapshotFile. It reads only the header; damage to
// the records is reported while iterating over Values.
func ReadSnapshotFile(fsys vfs.FS, path string) (journal.Snapshot, error) {
	header, err := readCheckpointHeader(fsys, path)
	if err != nil {
		return journal.Snapshot{}, err
	}

	return journal.Snapshot{
		LastOffset: int64(header.raftIndex) - 1, Epoch: header.epoch,
		TimestampMs: header.lastContainedMs, Values: readCheckpoint(fsys, path),
	}, nil
}
