package log_test

import (
	"slices"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logfile"
)

// A corrupt entry in the transaction index has a last offset beyond the end of its segment. The
// entry must be dropped, because it would hide all later transactions of its producer from
// consumers.
func TestAbortBeyondTheEndOfItsSegmentIsDropped(t *testing.T) {
	n := newTieredNode(t).fill()
	want, err := n.l.LocalAborted(0, 11)
	n.must(err)
	n.stop()
	damaged := want[0]
	damaged.LastOffset |= 1 << 24
	n.must(vfs.WriteFile(n.disk, logfile.SegmentPath(tieredDir, 6, logfile.TxnIndexSuffix), damaged.AppendTo(nil), vfs.Synced))
	n.start()
	got, err := n.l.LocalAborted(0, 11)
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("the aborted transactions are %v, %v; want %v", got, err, want)
	}
}
