package raft

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/controller/journal"
)

// A snapshot waits until a running observer has fetched the last batch, so that the observer can
// still read it from the log. An observer that is stuck delays the snapshot only for a limited
// time, and one that has stopped does not delay it.
func TestSnapshotWaitsForObservers(t *testing.T) {
	for _, c := range []struct {
		name      string
		silentFor time.Duration
		catchesUp bool
		waits     time.Duration // the expected delay of the snapshot, in simulated time
	}{
		{"running", 0, true, observerWaitInterval},
		{"stuck", 0, false, maxObserverWait},
		{"stopped", observerSilence, false, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			e, f, behind := start(t, Options{Dir: "/data", FS: vfstest.NewMem(nil)})
			e.ObserverFetched(1, journal.DirectoryID{}, behind, time.Now().UnixMilli())
			time.Sleep(c.silentFor)
			end := put(t, e, f, behind, "a")
			var saving sync.WaitGroup
			defer saving.Wait()
			saving.Go(func() { save(t, e, f) })
			synctest.Wait()

			read, err := e.ReadLog(journal.FetchPosition{Offset: behind, LastEpoch: -1}, journal.MaxBatchBytes)
			if got, want := read.Records != nil, c.waits > 0; err != nil || got != want {
				t.Errorf("a %s observer gets the batch: %v, want %v; error: %v", c.name, got, want, err)
			}
			if c.catchesUp {
				e.ObserverFetched(1, journal.DirectoryID{}, end, time.Now().UnixMilli())
			}
			time.Sleep(c.waits)
			synctest.Wait()
			if got := e.Status().Snapshot; got != end {
				t.Errorf("with a %s observer the snapshot ends at %d, want %d", c.name, got, end)
			}
		})
	}
}
