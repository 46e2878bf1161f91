package logdirs

import (
	"reflect"
	"strings"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
)

func TestOnlySmallSegmentsAreFlushedSideBySide(t *testing.T) {
	const mb = 1 << 20
	got := flushGroups([]int64{1024 * mb, 9 * mb, 100, 8 * mb, 20 * mb, 0, 7 * mb}, func(size int64) int64 { return size })
	if want := [][]int64{{0, 100, 7 * mb, 8 * mb}, {9 * mb}, {20 * mb}, {1024 * mb}}; !reflect.DeepEqual(got, want) {
		t.Errorf("got the groups %v, want %v", got, want)
	}
}

// The logs that share a cleaner thread must together fit into its part of
// log.cleaner.dedupe.buffer.size.
func TestCompactionsShareAThreadByTheirMemory(t *testing.T) {
	cfg := DefaultCleanerConfig()
	for keys, want := range map[int64]int{10: 1, 1_000_000: 20, 100_000_000: sharesPerThread} {
		if got := (compaction{dirt: log.Dirtiness{To: keys}}).shares(cfg); got != want {
			t.Errorf("%d keys take %d of %d shares, want %d", keys, got, sharesPerThread, want)
		}
	}
}

// If files were removed before the renames are durable, a power failure could leave an incomplete
// log under a name from which it can be restored.
func TestLogsLeaveTheTrashWithOneSyncBeforeTheirRemoval(t *testing.T) {
	f := newSteppedFixture(t)
	var steps []string
	f.o.FS = &vfs.Fault{FS: f.disk, Hook: func(op vfs.Op, name string) error {
		if op == vfs.OpSyncDir || op == vfs.OpRemove && strings.HasSuffix(name, logfile.DeleteDirSuffix) {
			steps = append(steps, string(op))
		}
		return nil
	}}
	d := f.open()
	defer f.close(d)
	for partition := range int32(3) {
		l, err := d.Create("t", idOfT, partition, dirID(d, "/a"), log.DefaultConfig())
		f.must(err)
		put(t, l, "value")
		f.must(d.MoveToTrash(ident.TopicPartition{Topic: "t", Partition: partition}))
	}
	steps = nil
	d.ReviewSetAside(func([16]byte, int32) AsideRule { return AsideRule{Deleted: true} })
	if got, want := strings.Join(steps, " "), "syncdir remove remove remove"; got != want {
		t.Errorf("got the steps %q, want %q", got, want)
	}
}
