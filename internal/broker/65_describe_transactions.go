package broker

import (
	"context"
	"sync"

	"gregor/internal/base/lists"
	"gregor/internal/network/server"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// DescribeTransactions: version 0 (KIP-664). If the request repeats a transactional id, the
// response has only one entry for it, because an entry may be large. Apache Kafka repeats the
// entry.
func (b *Broker) describeTransactions(_ context.Context, r *server.Request) {
	req := r.Body.(*kmsg.DescribeTransactionsRequest)
	resp := kmsg.NewPtrDescribeTransactionsResponse()
	// Remove duplicate ids, so that a small request cannot cause a huge response.
	req.TransactionalIDs = lists.Distinct(req.TransactionalIDs)
	resp.TransactionStates = make([]kmsg.DescribeTransactionsResponseTransactionState, len(req.TransactionalIDs))
	var mu sync.Mutex
	waiting := newCountdown(func() { r.Reply(resp) })
	for i, id := range req.TransactionalIDs {
		waiting.begin()
		b.txns.Describe(id, func(state *kmsg.DescribeTransactionsResponseTransactionState) {
			mu.Lock()
			resp.TransactionStates[i] = *state
			mu.Unlock()
			waiting.end()
		})
	}
	waiting.end()
}
