package membership

import (
	"context"
	"sync"

	"gregor/internal/base/wake"
	"gregor/internal/controller/journal"
)

// history is a journal.Handler in front of the controller's. It finds out whether the log has the batch that the directories have
// seen, and knows the newest batch for them to remember.
type history struct {
	next    journal.Handler
	news    chan struct{} // tells the start of each event; has room for one signal
	changed chan struct{} // the same for the keeper

	mu         sync.Mutex
	seen       journal.Mark  // by the directories, before this start
	other      bool          // the log has another batch in the place of seen
	newest     journal.Mark  // with metadata records, after seen
	leaderLost chan struct{} // nil while there is no leader; closed when that happens
}

func newHistory() *history {
	return &history{news: make(chan struct{}, 1), changed: make(chan struct{}, 1)}
}

func (h *history) watch(next journal.Handler, seen journal.Mark) journal.Handler {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.next, h.seen = next, seen
	return h
}

// Load implements journal.Handler. Of a snapshot that covers seen, only the epoch can be compared.
func (h *history) Load(s journal.Snapshot) error {
	h.mu.Lock()
	h.other = s.LastOffset >= h.seen.Offset && s.Epoch < h.seen.Epoch
	h.mu.Unlock()
	defer h.notify()
	return h.next.Load(s)
}

// Commit implements journal.Handler.
func (h *history) Commit(batches []journal.Batch) error {
	h.mu.Lock()
	for _, b := range batches {
		if !h.seen.IsZero() && b.Offset <= h.seen.Offset && h.seen.Offset <= b.LastOffset {
			h.other = b.Mark() != h.seen
		}
		if len(b.Values) > 0 && !h.other && (h.seen.IsZero() || b.LastOffset > h.seen.Offset) {
			h.newest = b.Mark()
		}
	}
	h.mu.Unlock()
	defer h.notify()
	return h.next.Commit(batches)
}

// Lead implements journal.Handler.
func (h *history) Lead(epoch int32, nextOffset int64) {
	h.next.Lead(epoch, nextOffset)
	h.setLeader(true)
}

// Follow implements journal.Handler.
func (h *history) Follow(epoch, leader int32) {
	h.next.Follow(epoch, leader)
	h.setLeader(leader >= 0)
}

// Fail implements journal.Handler.
func (h *history) Fail(err error) { h.next.Fail(err) }

func (h *history) setLeader(known bool) {
	h.mu.Lock()
	switch {
	case known && h.leaderLost == nil:
		h.leaderLost = make(chan struct{})
	case !known && h.leaderLost != nil:
		close(h.leaderLost)
		h.leaderLost = nil
	}
	h.mu.Unlock()
	h.notify()
}

func (h *history) notify() {
	wake.Up(h.news)
	wake.Up(h.changed)
}

// differs reports whether the log has shown itself to be of another history.
func (h *history) differs() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.other
}

// latest returns the newest batch with metadata records that continues what the directories have seen; zero if there is none.
func (h *history) latest() journal.Mark {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.newest
}

// forget makes the log the node's history, whatever the directories have seen.
func (h *history) forget() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.seen, h.other = journal.Mark{}, false
}

// awaitNoLeader returns when this node knows no leader, or when ctx has ended.
func (h *history) awaitNoLeader(ctx context.Context) {
	h.mu.Lock()
	lost := h.leaderLost
	h.mu.Unlock()
	if lost == nil {
		return
	}
	select {
	case <-lost:
	case <-ctx.Done():
	}
}
