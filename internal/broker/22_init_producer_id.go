package broker

import (
	"context"

	"gregor/internal/coordinator/txn"
	"gregor/internal/network/server"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// InitProducerId: versions 0-5 (KIP-98). Version 3 adds epoch bumps (KIP-360), and version 4 adds
// the error PRODUCER_FENCED (KIP-588). Version 6 (KIP-939) is not supported; Apache Kafka 4.4 still
// marks it as unstable.
//
// A request without a transactional id always gets a new producer id with epoch 0.
func (b *Broker) initProducerID(ctx context.Context, r *server.Request) {
	req := r.Body.(*kmsg.InitProducerIDRequest)
	reply := func(p txn.Producer, err *kerr.Error) {
		noteTxnRefusal(r, deref(req.TransactionalID), err)
		resp := req.ResponseKind().(*kmsg.InitProducerIDResponse)
		resp.ProducerID, resp.ProducerEpoch = p.ID, p.Epoch
		resp.ErrorCode = txnErrorCode(err, r.Version < 4)
		r.Reply(resp)
	}
	none := txn.Producer{ID: -1, Epoch: -1}
	expected := txn.Producer{ID: req.ProducerID, Epoch: req.ProducerEpoch}
	switch {
	case (expected.ID == -1) != (expected.Epoch == -1):
		reply(none, kerr.InvalidRequest)
	case req.TransactionalID == nil:
		b.NextProducerID(ctx, func(id int64, err error) {
			if err != nil {
				reply(none, kerr.CoordinatorLoadInProgress) // clients retry after this error
			} else {
				reply(txn.Producer{ID: id}, nil)
			}
		})
	case expected == none:
		b.txns.InitProducerID(*req.TransactionalID, req.TransactionTimeoutMillis, nil, reply)
	default:
		b.txns.InitProducerID(*req.TransactionalID, req.TransactionTimeoutMillis, &expected, reply)
	}
}

// NextProducerID calls done with a new producer id, which is unique in the cluster, or with an
// error.
func (b *Broker) NextProducerID(ctx context.Context, done func(int64, error)) {
	b.producerIDs.next(context.WithoutCancel(ctx), done)
}
