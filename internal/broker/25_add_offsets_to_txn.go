package broker

import (
	"context"

	"gregor/internal/coordinator/txn"
	"gregor/internal/network/server"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// AddOffsetsToTxn: versions 0-4 (KIP-98). It adds a group's partition of __consumer_offsets to the
// transaction. Version 2 adds the error PRODUCER_FENCED (KIP-588), and version 4 adds
// TRANSACTION_ABORTABLE (KIP-890).
func (b *Broker) addOffsetsToTxn(_ context.Context, r *server.Request) {
	req := r.Body.(*kmsg.AddOffsetsToTxnRequest)
	producer := txn.Producer{ID: req.ProducerID, Epoch: req.ProducerEpoch}
	b.txns.AddPartitions(req.TransactionalID, producer,
		[]ident.TopicPartition{b.offsetsPartition(req.Group)}, 0, true, func(err *kerr.Error) {
			noteTxnRefusal(r, req.TransactionalID, err)
			resp := req.ResponseKind().(*kmsg.AddOffsetsToTxnResponse)
			resp.ErrorCode = txnErrorCode(err, r.Version < 2)
			r.Reply(resp)
		})
}
