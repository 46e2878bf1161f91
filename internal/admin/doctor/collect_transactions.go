package doctor

import (
	"cmp"
	"context"

	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// openTransactions reads the open transactions in the partitions that the broker leads (KIP-664).
func (v *visit) openTransactions(ctx context.Context, s *sample) error {
	req := request.NewDescribeProducers(v.facts.ledBy(v.broker)...)
	if len(req.Topics) == 0 {
		return nil
	}
	resp, err := req.RequestWith(ctx, v.conn)
	if err != nil || len(resp.Topics) < len(req.Topics) {
		return cmp.Or(err, request.ErrIncomplete)
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			v.recordGap(named("topic", t.Topic), kerr.ErrorForCode(p.ErrorCode), checkTransactions)
			for _, a := range p.ActiveProducers {
				if a.CurrentTxnStartOffset >= 0 {
					s.Open = append(s.Open, openTransaction{
						at(t.Topic, p.Partition), a.ProducerID, a.CurrentTxnStartOffset, a.LastTimestamp,
					})
				}
			}
		}
	}
	return nil
}

// transactions reads the unfinished transactions that the broker coordinates. After any error it
// stores none, because a partial list would make the missing transactions appear to hang.
func (v *visit) transactions(ctx context.Context) error {
	list := kmsg.NewPtrListTransactionsRequest()
	list.StateFilters = []string{"Ongoing", "PrepareCommit", "PrepareAbort", "PrepareEpochFence"}
	listed, err := list.RequestWith(ctx, v.conn)
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(listed.ErrorCode); err != nil {
		return err
	}
	req := kmsg.NewPtrDescribeTransactionsRequest()
	for _, t := range listed.TransactionStates {
		req.TransactionalIDs = append(req.TransactionalIDs, t.TransactionalID)
	}
	resp, err := req.RequestWith(ctx, v.conn)
	if err != nil {
		return err
	}
	all := []transaction{}
	for _, s := range resp.TransactionStates {
		if err := kerr.ErrorForCode(s.ErrorCode); err != nil {
			return err
		}
		found := transaction{ID: s.TransactionalID, ProducerID: s.ProducerID, StartMs: s.StartTimestamp, TimeoutMs: int64(s.TimeoutMillis)}
		for _, t := range s.Topics {
			for _, p := range t.Partitions {
				found.Partitions = append(found.Partitions, at(t.Topic, p))
			}
		}
		all = append(all, found)
	}
	v.broker.Transactions = all
	return nil
}
