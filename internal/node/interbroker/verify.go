package interbroker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/coordinator"
	"gregor/internal/network/peer"
	"gregor/internal/node/settings"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"
	"gregor/internal/storage/replica"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Verify implements replica.Options.Verify.
func (t *Transactions) Verify(v replica.Verification, done func([]error)) {
	if !t.goCall(func() { done(t.verify(v)) }) {
		done(verifyFailed(v, peer.ErrClosed))
	}
}

// verify asks the coordinator of a transaction whether the partitions belong to the transaction, or
// adds them if v.Add is set.
//
// No partition can be added while the producer's previous transaction is ending. If the producer
// got an error, it would retry only after a long pause. A coordinator of this release therefore
// holds the request until the markers are written. Other coordinators refuse it at once, so verify
// asks again after short pauses.
func (t *Transactions) verify(v replica.Verification) []error {
	began := time.Now()
	errs := t.ask(v)
	for v.Add && stillEnding(errs) {
		values := t.live.Load()
		pause := values.Millis("add.partitions.to.txn.retry.backoff.ms")
		if time.Since(began)+pause >= settings.MarkerWait(values) || !clock.Sleep(t.verifications.Context(), pause) {
			break
		}
		errs = t.ask(v)
	}
	return errs
}

func stillEnding(errs []error) bool {
	return !slices.ContainsFunc(errs, func(err error) bool { return err != kerr.ConcurrentTransactions })
}

// ask puts one question to the transaction coordinator, and waits for the answer. Close ends the
// wait.
func (t *Transactions) ask(v replica.Verification) []error {
	broker, known := t.coordinatorOf(v.TransactionalID)
	if !known {
		return verifyFailed(v, kerr.CoordinatorNotAvailable)
	}
	one := transactionOf(v)
	resp, err := request.Await(context.Background(), func(done func(*kmsg.AddPartitionsToTxnResponse, error)) {
		if !t.HandlesManyAtOnce(broker) {
			t.batches.ask(broker, question{one, done})
			return
		}
		req := kmsg.NewPtrAddPartitionsToTxnRequest()
		req.Transactions = append(req.Transactions, one)
		t.addPartitions(t.verifications, broker, req, done)
	})
	if err != nil {
		return verifyFailed(v, err)
	}
	return verifyErrors(v, resp)
}

func (t *Transactions) coordinatorOf(transactionalID string) (broker int32, known bool) {
	image := t.image.Load()
	topic := image.Topic(ident.TransactionsTopic)
	if topic == nil || len(topic.Partitions) == 0 {
		return 0, false
	}
	broker = topic.Partitions[coordinator.PartitionOf(transactionalID, int32(len(topic.Partitions)))].Leader
	b := image.Broker(broker)
	return broker, b != nil && !b.Fenced
}

// addPartitions sends AddPartitionsToTxn to the given broker. The local broker is called directly,
// without a connection.
func (t *Transactions) addPartitions(
	links *peer.Links, broker int32, req *kmsg.AddPartitionsToTxnRequest, done func(*kmsg.AddPartitionsToTxnResponse, error),
) {
	if broker != t.nodeID {
		askOver(links, broker, req, done)
		return
	}
	t.broker().AddPartitionsToTxn(req, func(resp *kmsg.AddPartitionsToTxnResponse) { done(resp, nil) })
}

func transactionOf(v replica.Verification) kmsg.AddPartitionsToTxnRequestTransaction {
	one := kmsg.NewAddPartitionsToTxnRequestTransaction()
	one.TransactionalID, one.ProducerID, one.ProducerEpoch, one.VerifyOnly = v.TransactionalID, v.ProducerID, v.ProducerEpoch, !v.Add
	at := map[string]int{}
	for _, p := range v.Partitions {
		i, ok := at[p.Topic]
		if !ok {
			i = len(one.Topics)
			at[p.Topic] = i
			one.Topics = append(one.Topics, kmsg.AddPartitionsToTxnRequestTransactionTopic{Topic: p.Topic})
		}
		one.Topics[i].Partitions = append(one.Topics[i].Partitions, p.Partition)
	}
	return one
}

// verifyErrors returns the coordinator's answer for each partition.
func verifyErrors(v replica.Verification, resp *kmsg.AddPartitionsToTxnResponse) []error {
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return verifyFailed(v, err)
	}
	at := slices.IndexFunc(resp.Transactions, func(t kmsg.AddPartitionsToTxnResponseTransaction) bool {
		return t.TransactionalID == v.TransactionalID
	})
	if at < 0 {
		return verifyFailed(v, errors.New("the coordinator's answer lacks the transaction"))
	}
	codes := make(map[ident.TopicPartition]int16, len(v.Partitions))
	for _, topic := range resp.Transactions[at].Topics {
		for _, p := range topic.Partitions {
			codes[ident.TopicPartition{Topic: topic.Topic, Partition: p.Partition}] = p.ErrorCode
		}
	}
	errs := make([]error, len(v.Partitions))
	for i, p := range v.Partitions {
		code, ok := codes[p]
		errs[i] = kerr.ErrorForCode(code)
		if !ok {
			errs[i] = fmt.Errorf("the coordinator's answer lacks %s-%d", p.Topic, p.Partition)
		}
	}
	return errs
}

func verifyFailed(v replica.Verification, err error) []error {
	return slices.Repeat([]error{err}, len(v.Partitions))
}
