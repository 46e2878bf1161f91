package console

import (
	"net/http"
	"sync"
	"time"
)

// stalledWrite is how long Console.Close waits for one write.
const stalledWrite = time.Second

// response keeps a stalled browser from using up the time for the broker's controlled shutdown.
// Deadlines cannot do that, because HTTP/2 does not interrupt a write to a full connection.
//
// The request gives up its read lock during a long write, so the console may be closed when the
// write returns. That is safe, because a page has done all its work before it writes, and streams
// and downloads end with their context. The write itself ends when the listener closes its
// connections.
type response struct {
	http.ResponseWriter
	serving *sync.RWMutex
}

func (r response) Write(data []byte) (int, error) {
	defer r.unlockIfStalled()()
	return r.ResponseWriter.Write(data)
}

// FlushError is for http.ResponseController.
func (r response) FlushError() error {
	defer r.unlockIfStalled()()
	return http.NewResponseController(r.ResponseWriter).Flush()
}

// Unwrap is for http.ResponseController.
func (r response) Unwrap() http.ResponseWriter { return r.ResponseWriter }

func (r response) unlockIfStalled() (relock func()) {
	unlock := time.AfterFunc(stalledWrite, r.serving.RUnlock)
	return func() {
		if !unlock.Stop() {
			r.serving.RLock()
		}
	}
}
