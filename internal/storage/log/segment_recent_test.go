package log

import (
	"fmt"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logtest"
)

// A segment remembers the file positions of its most recently appended batches. So a read near the
// log end locates its batches without reading any file.
func TestReadersOfTheEndLookIntoNoFile(t *testing.T) {
	f := newFixture(t)
	fault := f.faulty()
	l := f.open()
	const n = 3 * recentBatches
	for i := range n {
		f.append(l, logtest.Batch(fmt.Sprint(i)))
	}
	reads := 0
	fault.Hook = func(op vfs.Op, _ string) error {
		if op == vfs.OpRead {
			reads++
		}
		return nil
	}
	size := len(logtest.Batch("00"))
	for _, c := range []struct {
		offset, limit int64
		maxBytes      int
		batches       int // the expected number of batches, all of the same size
		looks         bool
	}{
		{n - 1, n, 1 << 20, 1, false},                         // a consumer that keeps up
		{n - recentBatches, n, 1 << 20, recentBatches, false}, // a consumer that lags slightly
		{n - 10, n - 4, 1 << 20, 6, false},                    // up to a high watermark below the end
		{n - 10, n, 3*size + 1, 3, false},                     // only three batches fit into maxBytes
		{n - 10, n, 1, 1, false},                              // the first batch is returned even if it exceeds maxBytes
		// The position of the first batch is no longer cached, so the file must be read.
		{n - recentBatches - 1, n, 1 << 20, recentBatches + 1, true},
		{20, n, 1 << 20, n - 20, true},
	} {
		reads = 0
		s, err := l.Read(c.offset, c.limit, c.maxBytes, true)
		if err != nil {
			t.Fatal(err)
		}
		if s.StartOffset() != c.offset || s.Len() != c.batches*size {
			t.Errorf("%+v: %d bytes from offset %d, want %d", c, s.Len(), s.StartOffset(), c.batches*size)
		}
		if (reads > 0) != c.looks {
			t.Errorf("%+v: %d reads of the file", c, reads)
		}
		s.Close()
	}
	// After a truncation, reads must not see the removed batches, and must see newly appended ones.
	if err := l.TruncateTo(n - 5); err != nil {
		t.Fatal(err)
	}
	if s, err := l.Read(n-6, n, 1<<20, true); err != nil || s.Len() != size {
		t.Errorf("%d bytes of the last batch, %v", s.Len(), err)
	} else {
		s.Close()
	}
	f.append(l, logtest.Batch("another"))
	f.expect(l, n-6, fmt.Sprintf("%d:%d", n-6, n-6), fmt.Sprintf("%d:another", n-5))
	// After a roll, a read must still find the last batch of the previous segment.
	if err := l.Roll(); err != nil {
		t.Fatal(err)
	}
	f.append(l, logtest.Batch("next"))
	f.expect(l, n-5, fmt.Sprintf("%d:another", n-5), fmt.Sprintf("%d:next", n-4))
}
