package userfile

import (
	"sync"
	"time"
)

// briefWait is long enough for healthy files, and short beside the timeouts between nodes.
const briefWait = 250 * time.Millisecond

// Reload calls read for a caller who can do with the previous content. If read is slow, it goes on
// in the background, and Reload returns.
func Reload(read func()) { patience{limit: briefWait}.run(read) }

// TryReload is like Reload, but holds mu during read. It does nothing if mu is held already, so
// that no queue forms behind a slow file.
func TryReload(mu *sync.Mutex, read func()) {
	if mu.TryLock() {
		Reload(func() {
			defer mu.Unlock()
			read()
		})
	}
}
