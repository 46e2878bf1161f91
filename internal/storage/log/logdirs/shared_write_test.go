package logdirs

import (
	"errors"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
)

// A write that was already running may have read the state before a caller changed it, and a failed
// write has saved nothing. Neither may release that caller.
func TestSharedWriteReturnsOnlyWhenTheCallersChangeIsSaved(t *testing.T) {
	var s sharedWrite
	var state, saved, writes atomic.Int64
	write := func() error {
		read := state.Load()
		for range 10 {
			runtime.Gosched()
		}
		if writes.Add(1)%3 == 0 {
			return errors.New("no space")
		}
		saved.Store(read)
		return nil
	}
	var callers sync.WaitGroup
	for range 16 {
		callers.Go(func() {
			for range 200 {
				change := state.Add(1)
				if err := s.do(write); err == nil && saved.Load() < change {
					t.Errorf("change %d counts as saved, but the last write has read %d", change, saved.Load())
					return
				}
				runtime.Gosched()
			}
		})
	}
	callers.Wait()
}
