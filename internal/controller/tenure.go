package controller

import (
	"fmt"
	"sync"

	"gregor/internal/controller/journal"
)

// A journal may let this node lead twice in one epoch, for example before and after a change of the
// voters, and may drop uncommitted batches in between. The event loop learns of this late, so the
// old machine could still append records that build on the dropped batches. The journal would
// accept them, because the epoch is the same.
//
// To prevent that, each leadership gets a number. Follow invalidates the number before it returns,
// and every append checks it under the same lock.

// tenure is one uninterrupted leadership of this node: the time from the journal's call of Lead to
// its next call of Follow.
type tenure struct {
	number uint32
	epoch  int32
	// nextOffset is the offset of the first record that is appended during this leadership.
	nextOffset int64
}

// tenures counts the leaderships of this node, so that only the machine of the current leadership
// can append.
type tenures struct {
	// mu is held during an append, which never blocks. It is locked before the journal's locks.
	mu    sync.Mutex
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

// within calls write if the leadership t has not ended, and otherwise returns journal.ErrNotLeader.
func (ts *tenures) within(t tenure, write func() error) error {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	if t.number != ts.ended+1 {
		return fmt.Errorf("%w: at epoch %d", journal.ErrNotLeader, t.epoch)
	}
	return write()
}
