package logdirs

import (
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logtest"
)

// countingDisk counts the file operations in the directories of topic "t", and records which
// checkpoint files are rewritten.
type countingDisk struct {
	*syncingDisk
	ops         map[vfs.Op]int
	checkpoints []string
}

func newCountingDisk(mem *vfstest.Mem) *countingDisk {
	d := &countingDisk{syncingDisk: newSyncingDisk(mem), ops: map[vfs.Op]int{}}
	d.Hook = func(op vfs.Op, name string) error {
		d.count(op, name)
		return nil
	}
	return d
}

func (d *countingDisk) count(op vfs.Op, name string) {
	switch {
	case op == vfs.OpRead:
	case strings.HasPrefix(filepath.ToSlash(name), "/d/t-"):
		d.ops[op]++
	case op == vfs.OpRename:
		d.checkpoints = append(d.checkpoints, strings.TrimSuffix(filepath.Base(name), vfs.TmpSuffix))
	}
}

func (d *countingDisk) Stat(name string) (fs.FileInfo, error) {
	d.count("stat", name)
	return d.mem.Stat(name)
}

func (d *countingDisk) ReadDir(name string) ([]fs.DirEntry, error) {
	d.count("list", name)
	return d.mem.ReadDir(name)
}

// expect checks the number of file operations since its previous call. The map gives the limit per
// log for each kind of operation.
func (d *countingDisk) expect(t *testing.T, step string, most map[vfs.Op]int) {
	t.Helper()
	for _, op := range slices.Sorted(maps.Keys(d.ops)) {
		if d.ops[op] > most[op]*manyLogs {
			t.Errorf("%s: %s %d times for %d logs, want at most %d for each", step, op, d.ops[op], manyLogs, most[op])
		}
	}
	clear(d.ops)
}

func openStepped(t *testing.T, fsys vfs.FS) *Dirs {
	t.Helper()
	d, err := Open(Options{Paths: []string{"/d"}, FS: fsys, NodeID: 1, ClusterID: "c", Stepped: true})
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// This test counts the file operations for each step in a partition's life, such as creation, first
// append and shutdown. A power failure after the shutdown must still lose no records, leader epochs
// or producer state.
func TestPartitionNeedsFewFileOperations(t *testing.T) {
	for producers, batch := range [][]byte{logtest.BenchBatch(1, 100), logtest.ProducerBatch(7, 0, 0, "a")} {
		t.Run(fmt.Sprint("producers=", producers), func(t *testing.T) {
			disk := newCountingDisk(vfstest.NewMem(nil))
			d := openStepped(t, disk)
			for i := range int32(manyLogs) {
				if _, err := d.Create("t", [16]byte{1}, i, [16]byte{}, log.DefaultConfig()); err != nil {
					t.Fatal(err)
				}
			}
			disk.expect(t, "create", map[vfs.Op]int{"stat": 3, "list": 1, "mkdir": 1, "create": 4, "write": 1, "remove": 1})
			for l := range d.All() {
				if _, err := appendLeader(l, slices.Clone(batch), 3, log.Client); err != nil {
					t.Fatal(err)
				}
			}
			// The one stat call reads the modification time of partition.metadata.
			disk.expect(t, "first append", map[vfs.Op]int{"stat": 1, "open": 2, "truncate": 1, "write": 1})
			if err := d.Close(); err != nil {
				t.Fatal(err)
			}
			disk.expect(t, "stop", map[vfs.Op]int{"open": 1, "create": 1 + producers, "write": 2 + producers})

			disk = newCountingDisk(disk.mem.Crash(nil))
			d = openStepped(t, disk)
			disk.expect(t, "start", map[vfs.Op]int{"stat": 1, "list": 1, "open": 5 + 2*producers})
			if slices.Contains(disk.checkpoints, logfile.RecoveryPointCheckpointFile) {
				t.Errorf("the start has replaced %v, though no recovery point has changed", disk.checkpoints)
			}
			for l := range d.All() {
				if l.EndOffset() != 1 || l.LatestEpoch() != 3 || len(l.Producers()) != producers {
					t.Fatalf("%s has end %d, epoch %d, producers %v", l.Dir(), l.EndOffset(), l.LatestEpoch(), l.Producers())
				}
				if err := l.AssignEpoch(4, 1); err != nil {
					t.Fatal(err)
				}
			}
			disk.expect(t, "election", nil)

			crash(d)
			defer openStepped(t, disk).Close()
			if n := disk.ops[vfs.OpSync]; n > 0 {
				t.Errorf("the start after a kill has synced %d files one by one", n)
			}
		})
	}
}

// piecewiseDisk records the calls that sync only a byte range of a file.
type piecewiseDisk struct {
	vfs.FS
	pieces []int64
	err    error
}

func (d *piecewiseDisk) SyncPiece(_ string, position int64) error {
	d.pieces = append(d.pieces, position)
	return d.err
}

func (d *piecewiseDisk) RemoveInPieces(name string) error { return d.Remove(name) }

// A rolled segment is synced to disk one byte range at a time. An error for any range takes the log
// offline, like a failed fsync.
func TestRolledSegmentIsSyncedInPieces(t *testing.T) {
	for _, failure := range []error{nil, syscall.ENOSPC} {
		disk := &piecewiseDisk{FS: vfstest.NewMem(nil), err: failure}
		d := openStepped(t, disk)
		l, err := d.Create("t", [16]byte{1}, 0, [16]byte{}, log.DefaultConfig())
		for err == nil && l.Size() <= vfs.PieceBytes {
			_, err = appendLeader(l, logtest.BenchBatch(1, 900_000), 0, log.Client)
		}
		if err == nil {
			err = roll(l)
		}
		if err != nil {
			t.Fatal(err)
		}
		d.background.reportFlush(d.dirs[0], l, l.Maintenance().FlushRolled(t.Context(), l.EndOffset()))
		flushed := l.RecoveryPoint() == l.EndOffset()
		if len(disk.pieces) != 1 || flushed != (failure == nil) || flushed != (l.Err() == nil) {
			t.Errorf("with the error %v: pieces %v, flushed %v, log offline: %v", failure, disk.pieces, flushed, l.Err())
		}
		d.Close()
	}
}
