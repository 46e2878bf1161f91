package interbroker

import (
	"fmt"
	"slices"
	"time"

	"gregor/internal/coordinator"
	"gregor/internal/coordinator/txn"
	"gregor/internal/network/peer"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/replica"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// verifyVersion is the version of AddPartitionsToTxn used between brokers.
const verifyVersion = 5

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
// got an error, it would retry only after a long pause. So verify lets the coordinator delay its
// response until the previous transaction's markers are written. An Apache Kafka coordinator cannot
// delay its response, so verify falls back to retries after short pauses.
func (t *Transactions) verify(v replica.Verification) []error {
	values := t.live.Load()
	timeout := values.Millis("add.partitions.to.txn.retry.backoff.max.ms")
	if !v.Add || timeout == 0 {
		return t.ask(v, 0)
	}
	pause := values.Millis("add.partitions.to.txn.retry.backoff.ms")
	began := time.Now()
	errs := t.ask(v, firstTryLanes)
	// If CONCURRENT_TRANSACTIONS came back quickly, retry at once, and allow more spare connections
	// for the wait. A slow response means that the coordinator has already waited for the previous
	// transaction, or that the brokers are too busy for an extra request.
	if stillEnding(errs) && time.Since(began) < pause/4 {
		errs = t.ask(v, maxLanes)
	}
	for stillEnding(errs) && time.Since(began)+pause < timeout {
		time.Sleep(pause)
		errs = t.ask(v, 0)
	}
	return errs
}

func stillEnding(errs []error) bool {
	return !slices.ContainsFunc(errs, func(err error) bool { return err != kerr.ConcurrentTransactions })
}

// ask sends one AddPartitionsToTxn request to the transaction coordinator.
//
// The request can allow the coordinator to hold its response until the producer's previous
// transaction has ended. That would block the shared connection to the coordinator's broker, which
// also carries markers and other producers' requests. So ask allows it only if the coordinator is
// local, or if a spare connection (a lane) is free.
//
// The lanes argument is the number of lanes to try. If it is 0, even a local coordinator must
// respond at once.
func (t *Transactions) ask(v replica.Verification, lanes int) []error {
	broker, known := t.coordinatorOf(v.TransactionalID)
	if !known {
		return verifyFailed(v, kerr.CoordinatorNotAvailable)
	}
	links, mayWait := t.links, false
	if broker == t.nodeID {
		mayWait = lanes > 0
	} else if own, release := t.lanes.take(broker, lanes); own != nil {
		defer release()
		links, mayWait = own, true
	}
	req := verifyRequest(v)
	if mayWait {
		txn.AllowWaiting(req)
	}
	resp, err := t.addPartitions(links, broker, req)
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

// addPartitions sends AddPartitionsToTxn to the given broker, and waits for the response. The local
// broker is called directly, without a connection. Close ends the wait.
func (t *Transactions) addPartitions(
	links *Links, broker int32, req *kmsg.AddPartitionsToTxnRequest,
) (resp *kmsg.AddPartitionsToTxnResponse, err error) {
	answered := make(chan struct{})
	done := func(r *kmsg.AddPartitionsToTxnResponse, failure error) {
		resp, err = r, failure
		close(answered)
	}
	if broker == t.nodeID {
		t.broker().AddPartitionsToTxn(verifyVersion, req, func(r *kmsg.AddPartitionsToTxnResponse) { done(r, nil) })
	} else {
		askOver(links, broker, req, done)
	}
	<-answered
	return resp, err
}

func verifyRequest(v replica.Verification) *kmsg.AddPartitionsToTxnRequest {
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
	req := kmsg.NewPtrAddPartitionsToTxnRequest()
	req.Transactions = append(req.Transactions, one)
	return req
}

// verifyErrors returns the coordinator's answer for each partition.
func verifyErrors(v replica.Verification, resp *kmsg.AddPartitionsToTxnResponse) []error {
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return verifyFailed(v, err)
	}
	if len(resp.Transactions) != 1 {
		return verifyFailed(v, fmt.Errorf("the coordinator answered for %d transactions", len(resp.Transactions)))
	}
	codes := make(map[ident.TopicPartition]int16, len(v.Partitions))
	for _, topic := range resp.Transactions[0].Topics {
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
