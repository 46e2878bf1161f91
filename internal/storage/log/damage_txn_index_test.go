package log

import (
	"slices"
	"testing"

	"gregor/internal/base/vfs"
)

// Such an entry would hide all later transactions of its producer from consumers.
func TestAbortBeyondTheEndOfItsSegmentIsDropped(t *testing.T) {
	n := newTieredNode(t).fill()
	want, err := n.l.abortedIn(*n.l.segments.Load(), 0, 11, true)
	n.must(err)
	n.stop()
	damaged := want[0]
	damaged.LastOffset |= 1 << 24
	n.must(vfs.WriteFile(n.disk, segmentPath(tieredDir, 6, txnIndexSuffix), damaged.AppendTo(nil), vfs.Synced))
	n.start()
	got, err := n.l.abortedIn(*n.l.segments.Load(), 0, 11, true)
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("the aborted transactions are %v, %v; want %v", got, err, want)
	}
}
