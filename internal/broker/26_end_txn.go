package broker

import (
	"context"

	"gregor/internal/coordinator/txn"
	"gregor/internal/network/server"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// EndTxn: versions 0-5 (KIP-98; KIP-588 PRODUCER_FENCED from 2; KIP-890 from 5: the response
// contains the producer id and epoch for the next transaction). The response waits until the
// decision is committed to the coordinator's log. The markers are written afterwards.
//
// A backup may hold the request back for a moment; see txnHold.
func (b *Broker) endTxn(_ context.Context, r *server.Request) {
	if !b.hold.isOn.Load() {
		b.passEndTxn(r)
		return
	}
	// The hold may end, and answer the request, as soon as that is queued. So this comes first.
	r.OnEnd(nil, b.hold.stop)
	if !b.hold.enqueue(func() { b.passEndTxn(r) }) {
		b.passEndTxn(r)
	}
}

func (b *Broker) passEndTxn(r *server.Request) {
	req := r.Body.(*kmsg.EndTxnRequest)
	version := int16(0)
	if r.Version >= 5 {
		version = 2
	}
	b.txns.EndTxn(req.TransactionalID, txn.Producer{ID: req.ProducerID, Epoch: req.ProducerEpoch},
		req.Commit, version, func(p txn.Producer, err *kerr.Error) {
			noteTxnRefusal(r, req.TransactionalID, err)
			resp := req.ResponseKind().(*kmsg.EndTxnResponse)
			resp.ErrorCode = txnErrorCode(err, r.Version < 2)
			resp.ProducerID, resp.ProducerEpoch = p.ID, p.Epoch
			r.Reply(resp)
		})
}
