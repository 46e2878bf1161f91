package interbroker

import (
	"fmt"
	"slices"
	"time"

	"gregor/internal/coordinator"
	"gregor/internal/coordinator/txn"
	"gregor/internal/peer"
	"gregor/internal/replica"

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

// verify asks the coordinator of a transaction whether the partitions belong to it, or adds them.
//
// Nothing can be added while the previous transaction is being ended, and the client would retry only after a long pause. So the
// question is repeated at once in a way that lets the coordinator answer when the markers are written. If the coordinator cannot do
// that, as Apache Kafka's cannot, the question is repeated after pauses.
func (t *Transactions) verify(v replica.Verification) []error {
	values := t.live.Load()
	until := time.Now().Add(values.Millis("add.partitions.to.txn.retry.backoff.max.ms"))
	errs := t.ask(v)
	if !v.Add || !stillEnding(errs) {
		return errs
	}
	if time.Now().Before(until) {
		if resp := t.askAndWait(v); resp != nil {
			errs = verifyErrors(v, resp)
		}
	}
	pause := values.Millis("add.partitions.to.txn.retry.backoff.ms")
	for stillEnding(errs) && time.Now().Add(pause).Before(until) {
		time.Sleep(pause)
		errs = t.ask(v)
	}
	return errs
}

func stillEnding(errs []error) bool {
	return !slices.ContainsFunc(errs, func(err error) bool { return err != kerr.ConcurrentTransactions })
}

// ask uses the connection that all producers and the markers share, so the coordinator must not wait for markers.
func (t *Transactions) ask(v replica.Verification) []error {
	broker, known := t.coordinatorOf(v.TransactionalID)
	if !known {
		return verifyFailed(v, kerr.CoordinatorNotAvailable)
	}
	resp, err := t.addPartitions(t.links, broker, verifyRequest(v))
	if err != nil {
		return verifyFailed(v, err)
	}
	return verifyErrors(v, resp)
}

// askAndWait lets the coordinator wait for the markers. It returns nil if there is no connection for that.
func (t *Transactions) askAndWait(v replica.Verification) *kmsg.AddPartitionsToTxnResponse {
	broker, known := t.coordinatorOf(v.TransactionalID)
	if !known {
		return nil
	}
	var links *Links
	if broker != t.nodeID {
		var release func()
		links, release = t.lanes.take(broker)
		if links == nil {
			return nil
		}
		defer release()
	}
	req := verifyRequest(v)
	txn.AllowWaiting(req)
	resp, err := t.addPartitions(links, broker, req)
	if err != nil {
		return nil
	}
	return resp
}

func (t *Transactions) coordinatorOf(transactionalID string) (broker int32, known bool) {
	image := t.image.Load()
	topic := image.Topic(txn.Topic)
	if topic == nil || len(topic.Partitions) == 0 {
		return 0, false
	}
	broker = topic.Partitions[coordinator.PartitionOf(transactionalID, int32(len(topic.Partitions)))].Leader
	b := image.Broker(broker)
	return broker, b != nil && !b.Fenced
}

// addPartitions sends a request to this broker, or over links to another one, and waits for the response. Close ends the wait.
func (t *Transactions) addPartitions(links *Links, broker int32, req *kmsg.AddPartitionsToTxnRequest) (resp *kmsg.AddPartitionsToTxnResponse, err error) {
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
	codes := make(map[replica.TopicPartition]int16, len(v.Partitions))
	for _, topic := range resp.Transactions[0].Topics {
		for _, p := range topic.Partitions {
			codes[replica.TopicPartition{Topic: topic.Topic, Partition: p.Partition}] = p.ErrorCode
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
