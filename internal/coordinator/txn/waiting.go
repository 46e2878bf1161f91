package txn

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/coordinator"
)

// A producer often starts its next transaction while the markers of the previous transaction are in
// flight. CONCURRENT_TRANSACTIONS would make the producer back off for much longer than the markers
// take. So the coordinator postpones the producer's request until the markers are written, for at
// most Config.MarkerWaitMs. To the producer, the wait looks like network latency.

// waiter is a request that the coordinator holds until a transaction's markers have been written.
type waiter struct {
	to       coordinator.Token
	event    Event
	txn      *transaction
	dueMs    int64
	released bool
}

// waiters holds the requests that wait for the markers of a previous transaction. These requests
// fail if the coordinator reloads or unloads their partition of __transaction_state.
type waiters struct {
	queue []*waiter // in the order of arrival; trim removes released waiters from the front
	ready []*waiter // requests whose wait is over, and that Tick has yet to handle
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

// postpone queues a request that must wait for pending markers, and reports whether it did.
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

// release wakes the requests that have been waiting for the markers of transaction t to be written.
// The parameter named next is the producer id and epoch after the transaction.
//
// The requests must see t as complete, but the record that completes t is not applied yet. So
// release only queues them, and later calls of Tick handle them.
//
// The exception is a retried EndTxn, which is answered at once. By the next Tick, the producer may
// have begun another transaction. With transaction version 1, both transactions have the same
// producer epoch, so the retry would end the new one by mistake.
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

// takeDue removes and returns a request that need not wait any longer, because the previous
// transaction's markers are written or the wait has timed out. It returns nil if there is none.
func (ws *waiters) takeDue(nowMs int64) *waiter {
	if len(ws.ready) > 0 {
		return shift(&ws.ready)
	}
	if len(ws.queue) == 0 || ws.queue[0].dueMs > nowMs {
		return nil
	}
	w := shift(&ws.queue)
	shift(&w.txn.waiting) // the oldest waiter overall is also the oldest waiter of its transaction
	ws.trim()
	return w
}

// shift removes and returns the first element of list.
func shift(list *[]*waiter) *waiter {
	first := (*list)[0]
	(*list)[0] = nil
	*list = (*list)[1:]
	return first
}
