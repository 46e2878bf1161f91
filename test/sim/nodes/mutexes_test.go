//go:build idlemutexes

package nodes

import (
	"slices"
	_ "unsafe" // for go:linkname
)

// The fake clock of a testing/synctest bubble advances only while all goroutines in the bubble are
// idle. A goroutine that waits for a mutex does not count as idle, because the holder might be
// outside the bubble. So a simulated disk delay under a lock would stop the clock forever.
//
// A simulation shares no mutex with goroutines outside its bubble. This file therefore patches a
// table in the Go runtime, so that waiting for a mutex counts as idle. The patch needs the linker
// flag -checklinkname=0, but no package has to be recompiled.

// These variables alias the first 32 entries of two arrays in the Go runtime. The arrays are
// indexed by a goroutine's wait reason.
var (
	//go:linkname waitReasons runtime.waitReasonStrings
	waitReasons [32]string
	//go:linkname waitIsIdle runtime.isIdleInSynctest
	waitIsIdle [32]bool
)

func init() {
	for _, reason := range []string{"sync.Mutex.Lock", "sync.RWMutex.RLock", "sync.RWMutex.Lock"} {
		i := slices.Index(waitReasons[:], reason)
		if i < 0 {
			panic("mutexes_test.go does not fit this version of Go: the runtime has no wait reason " + reason)
		}
		waitIsIdle[i] = true
	}
	mutexesAreIdle = true
}
