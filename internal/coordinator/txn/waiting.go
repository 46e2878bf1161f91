package txn

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/tagged"
	"gregor/internal/coordinator"
)

// A producer starts its next transaction while the markers of the last one are on their way. CONCURRENT_TRANSACTIONS would make it
// pause for much longer than the markers take. So such a request waits until they are written, at most for Config.MarkerWaitMs, and
// is decided then. To the producer that is the same as a request that was slow to arrive.

// waitTag is an empty tagged field of ours in AddPartitionsToTxn. Apache Kafka ignores it.
const waitTag = 26492

// AllowWaiting marks the request of a broker as one that may wait for markers. Responses keep their order, so the caller must not
// share the connection with other producers' requests, nor with markers.
func AllowWaiting(req *kmsg.AddPartitionsToTxnRequest) { req.UnknownTags.Set(waitTag, nil) }

// AllowsWaiting reports whether AllowWaiting has marked a request.
func AllowsWaiting(req *kmsg.AddPartitionsToTxnRequest) bool {
	return tagged.Has(&req.UnknownTags, waitTag)
}

// waiter is a request that waits for the markers of a transaction.
type waiter struct {
	to       coordinator.Token
	event    Event
	txn      *transaction
	dueMs    int64
	released bool
}

// waiters is soft state: a shard that drops its machine answers all open requests.
type waiters struct {
	queue []*waiter // in the order of arrival; the first one is not released
	ready []*waiter // released, and not decided yet
}

// blockedBy returns the transaction whose markers a request should wait for, or nil.
func (m *Machine) blockedBy(e Event) *transaction {
	var t *transaction
	var blocked bool
	switch e := e.(type) {
	case *addPartitions:
		t = m.txns[e.id]
		blocked = e.mayWait && t.mayAdd(e.producer) == kerr.ConcurrentTransactions
	case *initProducer:
		t = m.txns[e.id]
		blocked = t != nil && t.state.preparing() && t.mayInit(e.expected)
	case *endTxn:
		t = m.txns[e.id]
		blocked = t.checkEnd(e).err == kerr.ConcurrentTransactions
	}
	if !blocked {
		return nil
	}
	return t
}

// postpone lets a request wait if markers are in its way, and reports whether it waits.
func (m *Machine) postpone(to coordinator.Token, e Event) bool {
	t := m.blockedBy(e)
	if t == nil || m.config().MarkerWaitMs <= 0 {
		return false
	}
	w := &waiter{to: to, event: e, txn: t, dueMs: m.now.MonotonicMs + m.config().MarkerWaitMs}
	t.waiting = append(t.waiting, w)
	m.waiters.queue = append(m.waiters.queue, w)
	return true
}

// release ends the waiting for a transaction that this decision completes. next is the producer after it.
//
// The requests must see the record of this decision, so the next ticks decide them. But a repeated EndTxn is answered here: by then
// the next transaction may have begun, in version 1 with the same epoch, and the request would end that one.
func (m *Machine) release(t *transaction, next Producer) {
	for _, w := range t.waiting {
		w.released = true
		if _, repeated := w.event.(*endTxn); repeated {
			m.out.Reply(w.to, endReply{producer: next})
		} else {
			m.waiters.ready = append(m.waiters.ready, w)
		}
	}
	t.waiting = nil
	m.waiters.trim()
}

func (ws *waiters) trim() {
	for len(ws.queue) > 0 && ws.queue[0].released {
		shift(&ws.queue)
	}
}

// takeDue returns the next request that is released or has waited long enough, or nil.
func (ws *waiters) takeDue(nowMs int64) *waiter {
	if len(ws.ready) > 0 {
		return shift(&ws.ready)
	}
	if len(ws.queue) == 0 || ws.queue[0].dueMs > nowMs {
		return nil
	}
	w := shift(&ws.queue)
	shift(&w.txn.waiting) // the oldest of all is the oldest of its transaction
	ws.trim()
	return w
}

// shift removes the first of a list, and returns it.
func shift(list *[]*waiter) *waiter {
	first := (*list)[0]
	(*list)[0] = nil
	*list = (*list)[1:]
	return first
}
