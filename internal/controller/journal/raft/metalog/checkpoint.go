package metalog

import (
	"cmp"
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/base/vfs"
	"gregor/internal/controller/journal"
)

// Checkpoint identifies a snapshot by its end offset and the epoch of the last record that it
// includes.
type Checkpoint struct {
	End   int64
	Epoch int32
	Index uint64 // Index is the Raft index of the last included batch.
}

// ID returns the id by which other nodes request the snapshot.
func (c Checkpoint) ID() journal.SnapshotID { return journal.SnapshotID{End: c.End, Epoch: c.Epoch} }

// Name returns the name of the snapshot's file.
func (c Checkpoint) Name() string { return fmt.Sprintf("%020d-%010d.checkpoint", c.End, c.Epoch) }

func parseCheckpointName(name string) (c Checkpoint, ok bool) {
	id, ok := strings.CutSuffix(name, ".checkpoint")
	if !ok || len(id) != 31 || id[20] != '-' {
		return c, false
	}
	end, err1 := strconv.ParseInt(id[:20], 10, 64)
	epoch, err2 := strconv.ParseInt(id[21:], 10, 32)
	return Checkpoint{End: end, Epoch: int32(epoch)}, err1 == nil && err2 == nil
}

// ListCheckpoints returns the finished snapshots, oldest first, without their Raft indexes.
func ListCheckpoints(fsys vfs.FS, dir string) ([]Checkpoint, error) {
	files, err := fsys.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	return checkpointsIn(files), nil
}

func checkpointsIn(files []fs.DirEntry) []Checkpoint {
	var found []Checkpoint
	for _, f := range files {
		if c, ok := parseCheckpointName(f.Name()); ok {
			found = append(found, c)
		}
	}
	slices.SortFunc(found, func(a, b Checkpoint) int {
		return cmp.Or(cmp.Compare(a.End, b.End), cmp.Compare(a.Epoch, b.Epoch))
	})
	return found
}
