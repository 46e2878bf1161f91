package audit

import (
	"context"
	"time"
)

// storeTimeout limits how long the response to a change waits for its audit events to be stored.
const storeTimeout = time.Second

// Receipt tracks the audit events of a successful change until they are stored.
type Receipt struct {
	to     *output // the destination to wait for; one stored copy is enough
	events []*Event
	goal   int64 // value of queue.removed at which all events have left the queue
	lost   int64 // value of queue.dropped before the events were added
}

func newReceipt(to *output) *Receipt {
	_, lost := to.queue.totals()
	return &Receipt{to: to, lost: lost}
}

// include adds an event that was just queued to the receipt.
func (r *Receipt) include(e *Event) {
	r.events = append(r.events, e)
	r.goal, _ = r.to.queue.totals()
}

// Wait waits until the events are stored. The caller must confirm the change to the client only
// afterwards. A failing destination must not block the administration of the cluster, so after a
// short timeout Wait writes the events to the node's log instead. It does nothing on a nil
// *Receipt.
func (r *Receipt) Wait() {
	if r == nil {
		return
	}
	// Measure the timeout from the oldest queued event, so that requests do not wait for a
	// destination that is already behind.
	ctx, cancel := context.WithDeadline(context.Background(), r.to.queue.oldest().Add(storeTimeout))
	defer cancel()
	haveLeft := r.to.queue.awaitRemoved(r.goal, ctx.Done())
	_, lost := r.to.queue.totals()
	// If the queue has dropped any event in the meantime, that event may belong to this receipt.
	if haveLeft && lost == r.lost {
		return
	}
	for _, e := range r.events {
		r.to.log.Warn("the audit log has not stored a change in time, so this line keeps the event",
			"destination", r.to.name, "event", string(e.line()))
	}
}
