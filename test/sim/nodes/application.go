package nodes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/metadata"
	"gregor/internal/protocol/record"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	applicationGroup = "application"
	transactionalID  = "application-1"
)

// coordinatorTopics are the internal topics of the coordinators. In simulations that run
// transactions, each has one partition.
var coordinatorTopics = []string{"__consumer_offsets", "__transaction_state"}

// outcome is what the application knows about the end of a transaction.
type outcome int

const (
	notCommitted outcome = iota // the application never requested a commit
	undecided                   // a commit was requested, but not confirmed
	committed
)

// application is a consumer group member with exactly-once semantics. Each transaction writes its
// own number to all partitions of a topic, and commits that number as an offset of the group. After
// any error the application reinitializes, which aborts the open transaction.
type application struct {
	world   *world
	topic   *topic // the output topic; it is checked separately from other topics
	key     []byte // the key of every record; may be nil
	client  *groupClient
	commits atomic.Int64
	lastErr atomic.Pointer[error]
	stop    context.CancelFunc
	stopped chan struct{}

	// Only the application's goroutine may use the following fields until it has stopped.
	bumpsEpoch  bool // use version 2 of the transaction protocol (KIP-890)
	memberEpoch int32
	producer    *record.Producer // nil if the application must reinitialize
	outcomes    []outcome        // by the number of the transaction
}

// applicationSettings returns settings that replicate __consumer_offsets and __transaction_state to
// every broker.
func (w *world) applicationSettings() map[string]string {
	replicas := strconv.Itoa(len(w.brokers()))
	return map[string]string{
		"offsets.topic.num.partitions":             "1",
		"offsets.topic.replication.factor":         replicas,
		"transaction.state.log.num.partitions":     "1",
		"transaction.state.log.replication.factor": replicas,
		"transaction.state.log.min.isr":            strconv.Itoa(w.minISR()),
	}
}

// startApplication starts the application, and returns when its first transaction is committed.
// With syncsAll its topics sync every record, so even a power failure of all brokers must lose
// nothing.
func (w *world) startApplication(random *rand.Rand, syncsAll bool) {
	durable := map[string]string{"min.insync.replicas": strconv.Itoa(w.minISR())}
	if syncsAll {
		durable["flush.messages"] = "1"
	}
	t := &topic{name: "results", minISR: w.minISR(), settings: durable}
	t.replicas = [][]int32{nodeIDs(w.brokers()), nodeIDs(w.brokers())}
	slices.Reverse(t.replicas[1])
	w.await("the cluster creates no topic", func() (err error) {
		t.id, err = w.client.createTopic(w.brokers()[0].brokerAddress(), t)
		return err
	})
	ctx, stop := context.WithCancel(w.failed)
	a := &application{world: w, topic: t, client: w.newGroupClient(w.clientPort, random), stop: stop, stopped: make(chan struct{})}
	a.bumpsEpoch = random.IntN(2) == 0
	a.lastErr.Store(new(errors.New("no request has failed")))
	w.application = a
	w.goroutines.Go(func() { a.run(ctx) })
	a.awaitCommit()
	for _, name := range coordinatorTopics {
		w.setSettings(metadata.TopicConfig, name, durable)
	}
	w.awaitService()
	w.syncDisks()
}

func (a *application) run(ctx context.Context) {
	defer close(a.stopped)
	for a.rest(ctx) {
		if err := a.transact(ctx); err != nil {
			a.world.logf("the application begins anew: %v", err)
			a.lastErr.Store(&err)
			a.producer = nil
			// Look the coordinators up again. As in Kafka, a coordinator that is cut off from the
			// cluster does not know that it has been replaced.
			clear(a.client.coordinators)
		}
	}
}

func (a *application) rest(ctx context.Context) bool {
	return clock.Sleep(ctx, time.Duration(a.client.random.Int64N(int64(600*time.Millisecond))))
}

// transact runs one transaction. It stays open for a while, so that faults meet open transactions.
func (a *application) transact(ctx context.Context) error {
	if err := cmp.Or(a.heartbeat(), a.initProducer()); err != nil {
		return err
	}
	number := len(a.outcomes)
	a.outcomes = append(a.outcomes, notCommitted)
	for _, step := range []func(int) error{a.writeRecords, a.commitOffset} {
		if err := step(number); err != nil {
			return err
		}
	}
	a.rest(ctx)
	commit := a.client.random.IntN(4) > 0
	if commit {
		a.outcomes[number] = undecided
	}
	if err := a.end(commit); err != nil {
		return err
	}
	a.world.logf("transaction %d has ended, committed: %v", number, commit)
	if commit {
		a.outcomes[number] = committed
		a.commits.Add(1)
	}
	return nil
}

func (a *application) heartbeat() error {
	req := consumerJoin(applicationGroup, "member", []string{a.topic.name})
	req.MemberEpoch = a.memberEpoch
	resp, err := askCoordinator[*kmsg.ConsumerGroupHeartbeatResponse](a.client, applicationGroup, req)
	if err == nil {
		a.memberEpoch = resp.MemberEpoch
	} else if !isUndecided(err) {
		a.memberEpoch = 0
	}
	return err
}

func (a *application) initProducer() error {
	if a.producer != nil {
		return nil
	}
	req := kmsg.NewPtrInitProducerIDRequest()
	req.Version = 4
	req.TransactionalID = new(transactionalID)
	req.TransactionTimeoutMillis = milliseconds(10 * patience)
	resp, err := askCoordinator[*kmsg.InitProducerIDResponse](a.client, transactionalID, req)
	if err == nil {
		a.producer = &record.Producer{ID: resp.ProducerID, Epoch: resp.ProducerEpoch}
	}
	return err
}

func (a *application) partitions() []partitionName {
	return []partitionName{{a.topic.name, 0}, {a.topic.name, 1}}
}

func (a *application) writeRecords(number int) error {
	if !a.bumpsEpoch {
		req := &kmsg.AddPartitionsToTxnRequest{
			Version: 3, TransactionalID: transactionalID, ProducerID: a.producer.ID, ProducerEpoch: a.producer.Epoch,
		}
		req.Topics = []kmsg.AddPartitionsToTxnRequestTopic{{Topic: a.topic.name, Partitions: []int32{0, 1}}}
		if _, err := askCoordinator[*kmsg.AddPartitionsToTxnResponse](a.client, transactionalID, req); err != nil {
			return err
		}
	}
	v, err := a.client.client.describe(a.client.anyBroker())
	if err != nil {
		return err
	}
	for _, name := range a.partitions() {
		addr, _, err := v.leader(name)
		if err != nil {
			return err
		}
		req := produceRequest(name, -1, newBatch(a.producer, true, a.key, strconv.Itoa(number)))
		req.TransactionID = new(transactionalID)
		if a.bumpsEpoch {
			req.Version = 12
		}
		if _, err := a.client.client.produce(addr, req); err != nil {
			return fmt.Errorf("writing to %v: %w", name, err)
		}
	}
	a.producer.BaseSequence++
	return nil
}

func (a *application) commitOffset(number int) error {
	p := a.producer
	req := &kmsg.TxnOffsetCommitRequest{Version: 5, TransactionalID: transactionalID, ProducerID: p.ID, ProducerEpoch: p.Epoch,
		Group: applicationGroup, MemberID: "member", Generation: a.memberEpoch}
	offset := kmsg.TxnOffsetCommitRequestTopicPartition{Offset: int64(number), LeaderEpoch: -1}
	req.Topics = []kmsg.TxnOffsetCommitRequestTopic{{Topic: a.topic.name, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{offset}}}
	if !a.bumpsEpoch {
		req.Version = 3
		add := &kmsg.AddOffsetsToTxnRequest{
			Version: 3, TransactionalID: transactionalID, ProducerID: p.ID, ProducerEpoch: p.Epoch, Group: applicationGroup,
		}
		if _, err := askCoordinator[*kmsg.AddOffsetsToTxnResponse](a.client, transactionalID, add); err != nil {
			return err
		}
	}
	_, err := askCoordinator[*kmsg.TxnOffsetCommitResponse](a.client, applicationGroup, req)
	return err
}

func (a *application) end(commit bool) error {
	req := &kmsg.EndTxnRequest{
		Version: 3, TransactionalID: transactionalID, ProducerID: a.producer.ID, ProducerEpoch: a.producer.Epoch, Commit: commit,
	}
	if a.bumpsEpoch {
		req.Version = 5
	}
	resp, err := askCoordinator[*kmsg.EndTxnResponse](a.client, transactionalID, req)
	if err == nil && a.bumpsEpoch {
		a.producer = &record.Producer{ID: resp.ProducerID, Epoch: resp.ProducerEpoch}
	}
	return err
}
