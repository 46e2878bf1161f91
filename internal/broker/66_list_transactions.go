package broker

import (
	"context"

	"gregor/internal/network/server"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// ListTransactions: versions 0-2 (KIP-664, KIP-994 durations in 1, KIP-1152 patterns in 2). It
// lists the transactions that this broker coordinates.
func (b *Broker) listTransactions(ctx context.Context, r *server.Request) {
	req := r.Body.(*kmsg.ListTransactionsRequest)
	if req.TransactionalIDPattern != nil && *req.TransactionalIDPattern != "" {
		b.answerOnWorker(r, func() kmsg.Response { return b.txns.ListMatching(ctx, req) })
		return
	}
	b.txns.List(req, outsideLoopIfLarge(b, r, func(resp *kmsg.ListTransactionsResponse) { r.Reply(resp) }))
}
