package membership

import (
	"context"
	"sync"

	"gregor/internal/base/wake"
	"gregor/internal/controller/journal"
)

// history detects that the metadata log was replaced by a different log. It is a journal.Handler
// that wraps the controller's handler.
//
// gregor-node.json identifies a batch that the node applied before this start ([NodeState.Seen]).
// history checks that the log still contains that batch. It also tracks the newest batch, which is
// written to the file for the next start.
type history struct {
	next journal.Handler
	// news wakes Member.decide when the metadata log or its leader changes.
	news chan struct{}
	// changed wakes the goroutine that writes gregor-node.json.
	changed chan struct{}

	mu         sync.Mutex
	seen       journal.Mark  // a batch applied before this start, from gregor-node.json
	other      bool          // the log has a different batch at seen.Offset
	newest     journal.Mark  // the newest batch of metadata records above seen.Offset
	leaderLost chan struct{} // closed when the current leader is lost; nil without a leader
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

// Load implements journal.Handler. It checks whether the snapshot contradicts h.seen, a batch that
// the node applied before it restarted. A snapshot contains no batches, so only the epochs can be
// compared. The log has diverged if the snapshot covers the offset of h.seen, but ends in an older
// epoch.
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
		// h.newest is saved in gregor-node.json, and the next start checks the log against it. So
		// update it only if this log continues the log that the node knew before. Otherwise the
		// next start could no longer detect that the log is stale or has diverged.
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

// differs reports whether the metadata log has diverged from the log that the node knew before this
// start.
func (h *history) differs() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.other
}

// latest returns the newest committed batch that has metadata records. After a restart, it returns
// zero until the log has advanced past the position that the previous process saved in
// gregor-node.json.
func (h *history) latest() journal.Mark {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.newest
}

// forget stops comparing the metadata log with what the node had applied before it restarted. The
// current log is then accepted even if it has diverged.
func (h *history) forget() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.seen, h.other = journal.Mark{}, false
}

// awaitNoLeader waits until the metadata log has no known leader, or ctx ends.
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
