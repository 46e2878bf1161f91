package controller

import (
	"fmt"
	"sync"

	"gregor/internal/controller/journal"
)

// A journal may let this node lead twice in one epoch, for example before and after a change of the voters. The event loop hears of that
// late, and the journal cannot tell the batches of the old machine from those of the new one. They may build on batches that were dropped.
// So Follow ends a tenure before it returns, and a machine appends only within its own.

// tenure is the time from a call of Lead to the next call of Follow.
type tenure struct {
	number     uint32
	epoch      int32
	nextOffset int64 // at its beginning
}

// tenures knows which tenure may append.
type tenures struct {
	mu    sync.Mutex // held during an append, which does not wait; taken before the locks of the journal
	ended uint32
}

func (ts *tenures) begin(epoch int32, nextOffset int64) tenure {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	return tenure{number: ts.ended + 1, epoch: epoch, nextOffset: nextOffset}
}

func (ts *tenures) end() {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	ts.ended++
}

// within calls write unless a tenure has ended.
func (ts *tenures) within(t tenure, write func() error) error {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	if t.number != ts.ended+1 {
		return fmt.Errorf("%w: at epoch %d", journal.ErrNotLeader, t.epoch)
	}
	return write()
}
