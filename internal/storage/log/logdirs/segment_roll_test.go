package logdirs

import (
	"strings"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log"
)

// The directory entry of the first segment must be synced before the second segment is created. The
// background flusher normally does that. An append waits for the sync only if the flusher has not
// run yet.
func TestFirstRollDoesNotWaitForTheDisk(t *testing.T) {
	for _, inTime := range []bool{true, false} {
		f := newDirsFixture(t)
		syncs := 0
		f.o.Stepped, f.o.FS = true, &vfs.Fault{FS: f.disk, Hook: func(op vfs.Op, name string) error {
			if (op == vfs.OpSyncDir || op == vfs.OpSync) && strings.Contains(name, "t-0") {
				syncs++
			}
			return nil
		}}
		d, cfg := f.open(), log.DefaultConfig()
		cfg.SegmentBytes = 1000
		l, err := d.Create("t", [16]byte{1}, 0, [16]byte{}, cfg)
		if err != nil {
			t.Fatal(err)
		}
		syncs = 0
		put(t, l, strings.Repeat("x", 500))
		if inTime {
			d.Step()
		}
		early := syncs
		put(t, l, strings.Repeat("x", 500))
		if l.Segments() != 2 || syncs != 1 || (early == 1) != inTime {
			t.Errorf("flusher in time %v: %d segments, %d syncs, %d of them before the roll", inTime, l.Segments(), syncs, early)
		}
		f.close(d)
	}
}
