package txn

import (
	"cmp"
	"slices"

	"gregor/internal/coordinator"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// describe replies with the state of a transactional id. It does not wait until that state is
// replicated in __transaction_state.
func (m *Machine) describe(to coordinator.Token, e *describe) {
	r := described(e.id)
	t := m.txns[m.storedID(e.id)]
	if t == nil {
		r.ErrorCode = kerr.TransactionalIDNotFound.Code
		m.out.ReplyNow(to, r)
		return
	}
	r.State, r.TimeoutMillis, r.StartTimestamp = t.state.String(), t.timeoutMs, t.startMs
	r.ProducerID, r.ProducerEpoch = t.producerID, t.epoch
	ident.ByTopic(t.partitions, func(name string, numbers []int32) {
		topic := kmsg.DescribeTransactionsResponseTransactionStateTopic{Topic: name, Partitions: numbers}
		r.Topics = append(r.Topics, topic)
	})
	m.out.ReplyNow(to, r)
}

// filter selects transactional ids for ListTransactions.
type filter struct {
	anyState   bool
	states     []State // the wanted states, without duplicates
	producers  []int64 // the wanted producer ids, sorted; empty means all
	durationMs int64   // selects transactions that started more than this long ago; negative means all
}

func (f *filter) wants(t *transaction, now int64) bool {
	_, named := slices.BinarySearch(f.producers, t.producerID)
	switch {
	case len(f.producers) > 0 && !named,
		!f.anyState && !slices.Contains(f.states, t.state),
		f.durationMs >= 0 && now-t.startMs <= f.durationMs:
		return false
	}
	return true
}

func (m *Machine) list(to coordinator.Token, e *list) {
	var found []kmsg.ListTransactionsResponseTransactionState
	for id, t := range m.txns {
		if !e.filter.wants(t, m.now.WallMs) {
			continue
		}
		r := kmsg.NewListTransactionsResponseTransactionState()
		r.TransactionalID, r.ProducerID, r.TransactionState = m.spellings.Listed(id, m.hasID), t.producerID, t.state.String()
		found = append(found, r)
	}
	slices.SortFunc(found, func(a, b kmsg.ListTransactionsResponseTransactionState) int {
		return cmp.Compare(a.TransactionalID, b.TransactionalID)
	})
	m.out.ReplyNow(to, found)
}

func (m *Machine) countOpen(to coordinator.Token) {
	r := openReply{count: len(m.ongoing)}
	for _, t := range m.ongoing {
		r.oldestMs = max(r.oldestMs, m.now.MonotonicMs-t.startedMs)
	}
	m.out.ReplyNow(to, r)
}
