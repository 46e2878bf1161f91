package controller

import (
	"fmt"
	"sync"

	"gregor/internal/controller/journal"
)

// This node may lead the metadata log twice in one epoch, for example before and after a change of
// the voters. Uncommitted batches may be dropped between the two leaderships. The controller's
// event loop learns only after a delay that the first leadership has ended. Until then it could
// append records that depend on the dropped batches. The log would accept them, because the epoch
// is the same.
//
// To prevent that, each leadership gets a number, which every append checks. When a leadership
// ends, the Follow callback invalidates its number before returning. One lock covers both the check
// and the invalidation.

// tenure is one uninterrupted leadership of this node: the time from the journal's call of Lead to
// its next call of Follow.
type tenure struct {
	number uint32
	epoch  int32
	// nextOffset is the offset of the first record that is appended during this leadership.
	nextOffset int64
}

// tenures numbers the periods in which this node leads the metadata log, so that a state machine
// left over from an earlier period cannot append.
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

// within calls the write function if t is still this node's current period of leadership. Otherwise
// it returns journal.ErrNotLeader.
func (ts *tenures) within(t tenure, write func() error) error {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	if t.number != ts.ended+1 {
		return fmt.Errorf("%w: at epoch %d", journal.ErrNotLeader, t.epoch)
	}
	return write()
}
