package metalog

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"

	"gregor/internal/base/vfs"
	"gregor/internal/controller/journal"
)

// oldBootstrap is the file, directly in metadata.log.dir, in which older versions of Kafka's
// storage tool keep a cluster's bootstrap records. Newer versions put them into the snapshot at
// offset 0.
const oldBootstrap = "bootstrap.checkpoint"

// Format writes the snapshot at offset 0, as Kafka's storage tool does. The snapshot contains the
// bootstrap records of a new cluster and, for a dynamic quorum (KIP-853), the initial voters. For a
// static quorum, voters is empty. dir is metadata.log.dir, and its metadata log must be empty. All
// nodes must be formatted with the same voters and records.
func Format(fsys vfs.FS, dir string, voters []journal.Voter, records [][]byte, nowMs int64) error {
	dir = filepath.Join(dir, TopicDir)
	if err := fsys.MkdirAll(dir); err != nil {
		return err
	}
	first := journal.Snapshot{LastOffset: -1, TimestampMs: nowMs, Values: func(yield func([]byte, error) bool) {
		for _, r := range records {
			if !yield(r, nil) {
				return
			}
		}
	}}
	set := VoterSet{}
	if len(voters) > 0 {
		set = VoterSet{Version: 1, Voters: SortVoters(voters)}
	}
	return WriteCheckpoint(fsys, dir, Checkpoint{}, set, first, nowMs)
}

// FirstRecords returns the bootstrap records that the storage tool has left in dir
// (metadata.log.dir), or nil. They become part of the metadata only when the first leader appends
// them to the log.
func FirstRecords(fsys vfs.FS, dir string) ([][]byte, error) {
	for _, file := range []string{filepath.Join(dir, TopicDir, Checkpoint{}.Name()), filepath.Join(dir, oldBootstrap)} {
		var records [][]byte
		for value, err := range readCheckpoint(fsys, file) {
			if errors.Is(err, fs.ErrNotExist) {
				break
			}
			if err != nil {
				return nil, err
			}
			records = append(records, slices.Clone(value))
		}
		if len(records) > 0 {
			return records, nil
		}
	}
	return nil, nil
}
