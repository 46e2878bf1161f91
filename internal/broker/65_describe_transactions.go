package broker

import (
	"context"
	"slices"
	"sync"

	"gregor/internal/network/server"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// DescribeTransactions: version 0 (KIP-664). If a transactional id is named twice, the response contains it once,
// because it may be large. Kafka answers twice.
func (b *Broker) describeTransactions(_ context.Context, r *server.Request) {
	req := r.Body.(*kmsg.DescribeTransactionsRequest)
	resp := kmsg.NewPtrDescribeTransactionsResponse()
	seen := make(map[string]bool, len(req.TransactionalIDs))
	req.TransactionalIDs = slices.DeleteFunc(req.TransactionalIDs, func(id string) bool {
		repeated := seen[id]
		seen[id] = true
		return repeated
	})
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
