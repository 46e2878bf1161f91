package audit

import (
	"context"
	"time"
)

// storePatience is the longest that the answer to a change waits for its events.
const storePatience = time.Second

// Receipt stands for the events of a change that was made, which may still be only in memory.
type Receipt struct {
	to     *output // one stored copy is enough
	events []*Event
	goal   int64 // the events are stored when so many entries have left the queue
	lost   int64 // how many events the queue had dropped before
}

func newReceipt(to *output) *Receipt {
	_, lost := to.queue.totals()
	return &Receipt{to: to, lost: lost}
}

// include adds an event that the queue has just been given.
func (r *Receipt) include(e *Event) {
	r.events = append(r.events, e)
	r.goal, _ = r.to.queue.totals()
}

// Wait returns when a crash can no longer lose the events. The caller confirms the change only after that. A destination that fails
// must not stop the administration of the cluster, so after a short time the events go into the node's log instead. Wait does nothing
// for nil.
func (r *Receipt) Wait() {
	if r == nil {
		return
	}
	// The time counts from the oldest event, so nobody waits for a destination that is already known to be behind.
	ctx, cancel := context.WithDeadline(context.Background(), r.to.queue.oldest().Add(storePatience))
	defer cancel()
	haveLeft := r.to.queue.awaitRemoved(r.goal, ctx.Done())
	_, lost := r.to.queue.totals()
	if haveLeft && lost == r.lost {
		return
	}
	for _, e := range r.events {
		r.to.log.Warn("the audit log has not stored a change in time, so this line keeps the event", "destination", r.to.name, "event", string(e.line()))
	}
}
