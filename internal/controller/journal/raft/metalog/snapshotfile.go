package metalog

import (
	"gregor/internal/base/vfs"
	"gregor/internal/controller/journal"
)

// WriteSnapshotFile replaces a file outside of any log with a snapshot in Kafka's format, atomically and durably. Only its owner may
// read it, because metadata has credentials. The name need not tell the offset: the header has the end where others have a Raft index.
func WriteSnapshotFile(fsys vfs.FS, path string, s journal.Snapshot) error {
	w := checkpointWriter{epoch: s.Epoch, nowMs: s.TimestampMs, values: s.Values}
	w.header = snapshotHeader{lastContainedMs: s.TimestampMs, raftIndex: uint64(s.LastOffset + 1)}
	return w.writeFile(fsys, path, vfs.AtomicOptions{Private: true})
}

// ReadSnapshotFile opens a file of WriteSnapshotFile. Damage after the header is reported by Values.
func ReadSnapshotFile(fsys vfs.FS, path string) (journal.Snapshot, error) {
	header, err := readCheckpointHeader(fsys, path)
	if err != nil {
		return journal.Snapshot{}, err
	}

	return journal.Snapshot{
		LastOffset: int64(header.raftIndex) - 1, Epoch: header.epoch, TimestampMs: header.lastContainedMs, Values: readCheckpoint(fsys, path),
	}, nil
}
