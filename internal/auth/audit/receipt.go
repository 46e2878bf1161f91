package audit

import (
	"context"
	"time"
)

// storeTimeout limits how long the response to a change waits for its audit events to be stored.
const storeTimeout = time.Second

// Receipt tracks the audit events of a successful change until they are stored.
type Receipt struct {
	// to is the audit destination to wait for. Any other destinations are not awaited, because one
	// stored copy is enough.
	to     *output
	events []*Event
	// goal is the position in the queue just after the last of these events. They have all left the
	// queue when its count of removed events reaches this value.
	goal int64
	lost int64 // the queue's count of dropped events before these events were added
}

func newReceipt(to *output) *Receipt {
	_, lost := to.queue.totals()
	return &Receipt{to: to, lost: lost}
}

// include adds e to the receipt. Call it right after queueing e.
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
	// The events are known to be stored only if the queue has dropped nothing in the meantime. Any
	// dropped event could have been one of them.
	if haveLeft && lost == r.lost {
		return
	}
	for _, e := range r.events {
		r.to.log.Warn("the audit log has not stored a change in time, so this line keeps the event",
			"destination", r.to.name, "event", string(e.line()))
	}
}
