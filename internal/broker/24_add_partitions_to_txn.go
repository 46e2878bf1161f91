package broker

import (
	"context"

	"gregor/internal/broker/response"
	"gregor/internal/coordinator/txn"
	"gregor/internal/metadata"
	"gregor/internal/network/server"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// AddPartitionsToTxn: versions 0-5 (KIP-98). Version 2 adds PRODUCER_FENCED (KIP-588). From version
// 4 (KIP-890), the sender is a broker, and one request can cover several transactions. The broker
// either adds partitions, or only verifies that they are already in the transaction.
func (b *Broker) addPartitionsToTxn(_ context.Context, r *server.Request) {
	req := r.Body.(*kmsg.AddPartitionsToTxnRequest)
	if r.Version > response.LastProducerVersion {
		r.FreeWork() // one connection carries the verifications of all producers of a broker
	}
	// The coordinator may delay its response, unless that would hold up the requests of other
	// producers. A broker sends requests for many producers on one connection, and sometimes in one
	// request.
	mayWait := r.Version <= response.LastProducerVersion || len(req.Transactions) == 1 && r.Conn.AnswersInAnyOrder()
	b.addPartitions(r.Version, req, mayWait, func(resp *kmsg.AddPartitionsToTxnResponse) {
		// Only the response to a producer has Topics. The coordinator's error is in each partition.
		if len(resp.Topics) > 0 && len(resp.Topics[0].Partitions) > 0 {
			noteTxnRefusal(r, req.TransactionalID, kerr.TypedErrorForCode(resp.Topics[0].Partitions[0].ErrorCode))
		}
		r.Reply(resp)
	})
}

// AddPartitionsToTxn answers a request that this broker sends to itself, without a connection.
func (b *Broker) AddPartitionsToTxn(req *kmsg.AddPartitionsToTxnRequest, done func(*kmsg.AddPartitionsToTxnResponse)) {
	b.addPartitions(req.MaxVersion(), req, true, done)
}

// addPartitions answers a request. If mayWait is set, the response may wait for the markers of the
// producer's previous transaction.
func (b *Broker) addPartitions(
	version int16, req *kmsg.AddPartitionsToTxnRequest, mayWait bool, done func(*kmsg.AddPartitionsToTxnResponse),
) {
	// Only brokers can send a txn.Inquiry, because versions above LastProducerVersion require the
	// ClusterAction permission.
	if version > response.LastProducerVersion && txn.IsInquiry(req) {
		b.txns.Inquire(req, done)
		return
	}
	resp := kmsg.NewPtrAddPartitionsToTxnResponse()
	all := req.Transactions
	if version <= response.LastProducerVersion {
		one := kmsg.NewAddPartitionsToTxnRequestTransaction()
		one.TransactionalID, one.ProducerID, one.ProducerEpoch = req.TransactionalID, req.ProducerID, req.ProducerEpoch
		for _, t := range req.Topics {
			one.Topics = append(one.Topics, kmsg.AddPartitionsToTxnRequestTransactionTopic{Topic: t.Topic, Partitions: t.Partitions})
		}
		all = []kmsg.AddPartitionsToTxnRequestTransaction{one}
	}
	results := make([]kmsg.AddPartitionsToTxnResponseTransaction, len(all))
	waiting := newCountdown(func() {
		if version <= response.LastProducerVersion {
			for _, t := range results[0].Topics {
				rt := kmsg.NewAddPartitionsToTxnResponseTopic()
				rt.Topic = t.Topic
				for _, p := range t.Partitions {
					rt.Partitions = append(rt.Partitions, kmsg.AddPartitionsToTxnResponseTopicPartition{
						Partition: p.Partition, ErrorCode: p.ErrorCode,
					})
				}
				resp.Topics = append(resp.Topics, rt)
			}
		} else {
			resp.Transactions = results
		}
		done(resp)
	})
	image := b.image()
	for i := range all {
		waiting.begin()
		b.addToTransaction(image, version, mayWait, &all[i], func(errs []*kerr.Error) {
			results[i] = addResult(&all[i], errs, version < 2)
			waiting.end()
		})
	}
	waiting.end()
}

// addToTransaction adds all partitions of one transaction, or none if one of them is unknown.
func (b *Broker) addToTransaction(
	image *metadata.Image, version int16, mayWait bool, t *kmsg.AddPartitionsToTxnRequestTransaction, done func([]*kerr.Error),
) {
	var partitions []ident.TopicPartition
	var errs []*kerr.Error
	refused := false
	for i := range t.Topics {
		topic := image.Topic(t.Topics[i].Topic)
		for _, p := range t.Topics[i].Partitions {
			err := kerr.OperationNotAttempted
			switch {
			case version <= response.LastProducerVersion && ident.IsInternal(t.Topics[i].Topic):
				err, refused = kerr.TopicAuthorizationFailed, true
			case topic == nil || p < 0 || int(p) >= len(topic.Partitions):
				err, refused = kerr.UnknownTopicOrPartition, true
			}
			partitions = append(partitions, ident.TopicPartition{Topic: t.Topics[i].Topic, Partition: p})
			errs = append(errs, err)
		}
	}
	producer := txn.Producer{ID: t.ProducerID, Epoch: t.ProducerEpoch}
	switch {
	case refused:
		done(errs)
	case t.VerifyOnly:
		b.txns.VerifyPartitions(t.TransactionalID, producer, partitions, done)
	default:
		transactions := int16(0)
		if version > response.LastProducerVersion {
			transactions = 2
		}
		b.txns.AddPartitions(t.TransactionalID, producer, partitions, transactions, mayWait, func(err *kerr.Error) {
			for i := range errs {
				errs[i] = err
			}
			done(errs)
		})
	}
}

// addResult returns the response entry for one transaction. errs contains one error for each
// partition, in request order. The last argument is true if the client predates PRODUCER_FENCED.
func addResult(t *kmsg.AddPartitionsToTxnRequestTransaction, errs []*kerr.Error, older bool) kmsg.AddPartitionsToTxnResponseTransaction {
	out := kmsg.NewAddPartitionsToTxnResponseTransaction()
	out.TransactionalID = t.TransactionalID
	out.Topics = response.AnswerAll(t.Topics,
		func(topic *kmsg.AddPartitionsToTxnRequestTransactionTopic) kmsg.AddPartitionsToTxnResponseTransactionTopic {
			rt := kmsg.NewAddPartitionsToTxnResponseTransactionTopic()
			rt.Topic = topic.Topic
			rt.Partitions = response.AnswerAll(topic.Partitions, func(p *int32) kmsg.AddPartitionsToTxnResponseTransactionTopicPartition {
				rp := kmsg.NewAddPartitionsToTxnResponseTransactionTopicPartition()
				rp.Partition, rp.ErrorCode = *p, txnErrorCode(errs[0], older)
				errs = errs[1:]
				return rp
			})
			return rt
		})
	return out
}
