package reader

import (
	"testing"
	"time"
)

// Read-ahead from the remote store must also work if consecutive reads overlap. A share group reads
// that way: it acquires only the first part of each read, and starts the next read after that part.
func TestReadsThatOverlapAreReadAheadToo(t *testing.T) {
	run(t, setup{}, func(w *world) {
		l := w.newLog("t", 0)
		l.fill(1, 600, 32_000)
		w.store.SetLatency(50 * time.Millisecond)
		begin := time.Now()
		for offset := int64(0); offset < l.localEnd; {
			offset = l.expectNext(offset, must(l.read(l.query(offset, 70_000)))[:1])
		}
		if took, want := time.Since(begin), 450*time.Millisecond; took > want {
			w.t.Errorf("19 MB are read in %v, want at most %v", took, want)
		}
	})
}
