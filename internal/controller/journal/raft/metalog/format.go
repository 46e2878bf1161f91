package metalog

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"

	"gregor/internal/base/vfs"
	"gregor/internal/controller/journal"
)

// oldBootstrap is where Kafka's storage tool kept the first records of a cluster before it had them in the first snapshot. It is in
// metadata.log.dir itself.
const oldBootstrap = "bootstrap.checkpoint"

// Format writes the snapshot of an empty log, as Kafka's storage tool does: 00000000000000000000-0000000000.checkpoint. It has the
// first voters of a quorum that keeps them in the log (KIP-853, kraft.version 1), none for another quorum; and the records that a new
// cluster begins with. dir is metadata.log.dir; its metadata log must be empty. All nodes must be formatted with the same voters
// and records.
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

// FirstRecords returns the records that a new cluster begins with, as the storage tool left them in metadata.log.dir; none if it did
// not. They are not part of the state: the first leader writes them to the log.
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
