//go:build idlemutexes

package nodes

import (
	"slices"
	_ "unsafe" // for go:linkname
)

// The clock of a bubble moves only while all its goroutines are idle, and one that waits for a
// mutex does not count as idle: the holder might be outside the bubble. So a disk that takes time
// under a lock would stop the clock for ever. A world shares no mutex with goroutines outside, so
// this file changes the runtime's table. That needs a flag of the linker, but no package is
// compiled again.

// These are the first entries of two tables of the runtime, which have one for each reason why a
// goroutine waits.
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
