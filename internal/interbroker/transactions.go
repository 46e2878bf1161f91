package interbroker

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/config"
	"gregor/internal/coordinator"
	"gregor/internal/coordinator/txn"
	"gregor/internal/metadata"
	"gregor/internal/peer"
	"gregor/internal/replica"
	"gregor/internal/settings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Transactions connects the transaction coordinator of this broker with other brokers. It sends markers to partition
// leaders, and asks other coordinators about transactions whose records arrive here.
type Transactions struct {
	*txn.Service
	nodeID int32
	live   *config.Live
	links  *Links
	broker func() LocalBroker
	image  atomic.Pointer[metadata.Image]

	// calls counts the calls from this broker to itself. Each has its own goroutine, because the callers are event
	// loops, which must not block.
	calls  sync.WaitGroup
	mu     sync.Mutex
	closed bool
}

// LocalBroker serves the requests that this broker sends to itself.
type LocalBroker interface {
	NextProducerID(ctx context.Context, done func(int64, error))
	WriteTxnMarkers(req *kmsg.WriteTxnMarkersRequest, done func(*kmsg.WriteTxnMarkersResponse))
	AddPartitionsToTxn(version int16, req *kmsg.AddPartitionsToTxnRequest, done func(*kmsg.AddPartitionsToTxnResponse))
}

// TransactionsOptions are the arguments of NewTransactions.
type TransactionsOptions struct {
	NodeID    int32
	Live      *config.Live
	Image     *metadata.Image
	Links     *Links             // closed by Close
	Broker    func() LocalBroker // first called when the coordinator leads a partition, or records arrive
	WallClock func() time.Time
	Logger    *slog.Logger
}

// NewTransactions starts the transaction coordinator.
func NewTransactions(o TransactionsOptions) *Transactions {
	t := &Transactions{nodeID: o.NodeID, live: o.Live, links: o.Links, broker: o.Broker}
	t.image.Store(o.Image)
	t.Service = txn.NewService(txn.Options{
		Config:     settings.TransactionCoordinator(o.Live, t.image.Load),
		ProducerID: func(done func(int64, error)) { o.Broker().NextProducerID(context.Background(), done) },
		Cluster:    t,
		WallClock:  o.WallClock,
		Logger:     o.Logger,
	})
	return t
}

// Publish stores the new image before the coordinator learns which partitions it leads in it.
func (t *Transactions) Publish(_ *metadata.Delta, image *metadata.Image) {
	t.image.Store(image)
	n := 0
	if topic := image.Topic(txn.Topic); topic != nil {
		n = len(topic.Partitions)
	}
	t.SetPartitions(int32(n))
}

// MarkersPublisher returns a publisher that sends the markers that wait for a partition leader whenever the metadata changes.
func (t *Transactions) MarkersPublisher() metadata.Publisher { return markersPublisher{t} }

type markersPublisher struct{ *Transactions }

func (p markersPublisher) Publish(*metadata.Delta, *metadata.Image) { p.LeadersChanged() }

// Close stops the coordinator and closes the connections.
func (t *Transactions) Close() {
	t.mu.Lock()
	t.closed = true
	t.mu.Unlock()
	t.Service.Close()
	t.links.Close()
	t.calls.Wait()
}

// goCall runs f in a new goroutine. It returns false if the node is closing.
func (t *Transactions) goCall(f func()) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return false
	}
	t.calls.Go(f)
	return true
}

// Leader implements txn.Cluster.
func (t *Transactions) Leader(p txn.TopicPartition) (broker int32, exists bool) {
	topic := t.image.Load().Topic(p.Topic)
	if topic == nil || p.Partition < 0 || int(p.Partition) >= len(topic.Partitions) {
		return metadata.NoLeader, false
	}
	return topic.Partitions[p.Partition].Leader, true
}

// WriteMarkers implements txn.Cluster.
func (t *Transactions) WriteMarkers(id int32, req *kmsg.WriteTxnMarkersRequest, done func(*kmsg.WriteTxnMarkersResponse, error)) {
	if id != t.nodeID {
		askOver(t.links, id, req, done)
		return
	}
	if !t.goCall(func() {
		t.broker().WriteTxnMarkers(req, func(resp *kmsg.WriteTxnMarkersResponse) { done(resp, nil) })
	}) {
		done(nil, peer.ErrClosed)
	}
}

// retryFor and retryEvery say how long and how often to retry adding a partition while the previous transaction is
// being ended. Without these retries the client would retry, after a longer pause.
func (t *Transactions) retryFor() time.Duration {
	return t.live.Load().Millis("add.partitions.to.txn.retry.backoff.max.ms")
}

func (t *Transactions) retryEvery() time.Duration {
	return t.live.Load().Millis("add.partitions.to.txn.retry.backoff.ms")
}

// Verify implements replica.Options.Verify.
func (t *Transactions) Verify(v replica.Verification, done func([]error)) {
	if !t.goCall(func() { t.ask(v, time.Now().Add(t.retryFor()), done) }) {
		done(verifyFailed(v, peer.ErrClosed))
	}
}

func verifyFailed(v replica.Verification, err error) []error {
	errs := make([]error, len(v.Partitions))
	for i := range errs {
		errs[i] = err
	}
	return errs
}

// ask asks the coordinator of a transaction whether the partitions belong to it, or adds them.
func (t *Transactions) ask(v replica.Verification, until time.Time, done func([]error)) {
	answered := func(resp *kmsg.AddPartitionsToTxnResponse, err error) {
		// done appends to logs, which must not block the reader of a connection.
		if !t.goCall(func() { t.answered(v, until, resp, err, done) }) {
			done(verifyFailed(v, peer.ErrClosed))
		}
	}
	image := t.image.Load()
	topic := image.Topic(txn.Topic)
	if topic == nil || len(topic.Partitions) == 0 {
		answered(nil, kerr.CoordinatorNotAvailable)
		return
	}
	leader := topic.Partitions[coordinator.PartitionOf(v.TransactionalID, int32(len(topic.Partitions)))].Leader
	if b := image.Broker(leader); b == nil || b.Fenced {
		answered(nil, kerr.CoordinatorNotAvailable)
		return
	}
	req := kmsg.NewPtrAddPartitionsToTxnRequest()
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
	req.Transactions = append(req.Transactions, one)
	if leader != t.nodeID {
		askOver(t.links, leader, req, answered)
		return
	}
	t.broker().AddPartitionsToTxn(verifyVersion, req, func(resp *kmsg.AddPartitionsToTxnResponse) { answered(resp, nil) })
}

// verifyVersion is the version of AddPartitionsToTxn used between brokers.
const verifyVersion = 5

// answered handles the answer of the coordinator.
func (t *Transactions) answered(v replica.Verification, until time.Time, resp *kmsg.AddPartitionsToTxnResponse, err error, done func([]error)) {
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err == nil && len(resp.Transactions) != 1 {
		err = fmt.Errorf("the coordinator answered for %d transactions", len(resp.Transactions))
	}
	if err != nil {
		done(verifyFailed(v, err))
		return
	}
	codes := make(map[replica.TopicPartition]int16, len(v.Partitions))
	for _, topic := range resp.Transactions[0].Topics {
		for _, p := range topic.Partitions {
			codes[replica.TopicPartition{Topic: topic.Topic, Partition: p.Partition}] = p.ErrorCode
		}
	}
	errs, again := make([]error, len(v.Partitions)), v.Add
	for i, p := range v.Partitions {
		code, ok := codes[p]
		errs[i] = kerr.ErrorForCode(code)
		if !ok {
			errs[i] = fmt.Errorf("the coordinator's answer lacks %s-%d", p.Topic, p.Partition)
		}
		again = again && code == kerr.ConcurrentTransactions.Code
	}
	if every := t.retryEvery(); again && time.Now().Add(every).Before(until) {
		time.Sleep(every)
		t.ask(v, until, done)
		return
	}
	done(errs)
}
