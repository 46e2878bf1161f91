package distant

import (
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/bench/harness"
	"gregor/bench/load"
	"gregor/internal/protocol/record"
)

const refusedShare = "% of requests refused"

const transactionalProducers = 20

// requestCounts counts the requests of transactional producers.
type requestCounts struct{ sent, refused atomic.Int64 }

// transactions measures producers that commit transactions back to back. Each transaction writes
// one record to a partition of each broker.
func transactions(r *run) error {
	t, err := r.create(brokers, spread(3))
	if err != nil {
		return err
	}
	var counts requestCounts
	clients, err := newClients(transactionalProducers, func(i int) (client, error) { return r.transactor(t, i, &counts) })
	if err != nil {
		return err
	}
	return r.WarmRounds(func() (harness.Figures, error) {
		f, err := r.oneRound(clients, 0)
		if err != nil {
			return nil, err
		}
		f[refusedShare] = 100 * float64(counts.refused.Swap(0)) / float64(counts.sent.Swap(0))
		return f, nil
	})
}

// transactor sends the requests of a transactional producer itself, because client libraries hide
// refusals. Like the Java client of Kafka 4, it lets the brokers add the partitions (KIP-890).
type transactor struct {
	id          string
	producer    record.Producer
	topic       topic
	coordinator *load.Conn
	leaders     []*load.Conn // by partition
	counts      *requestCounts
}

// transactor returns a client whose operation is a whole transaction.
func (r *run) transactor(t topic, number int, counts *requestCounts) (_ client, err error) {
	x := &transactor{id: fmt.Sprint(t.name, "-producer-", number), topic: t, counts: counts}
	if x.coordinator, err = r.coordinator(ofTransaction, x.id); err != nil {
		return nil, err
	}
	for _, p := range t.partitions {
		c, err := r.open(p.Leader)
		if err != nil {
			return nil, err
		}
		x.leaders = append(x.leaders, c)
	}
	req := &kmsg.InitProducerIDRequest{
		Version: 5, TransactionalID: &x.id, TransactionTimeoutMillis: 60_000, ProducerID: -1, ProducerEpoch: -1,
	}
	initialize := load.NewQuery(req, func(resp *kmsg.InitProducerIDResponse) error {
		x.producer = record.Producer{ID: resp.ProducerID, Epoch: resp.ProducerEpoch}
		return kerr.ErrorForCode(resp.ErrorCode)
	})
	return x.transact, load.Await(r.ctx, func() error { return x.coordinator.Ask(initialize) })
}

func (x *transactor) transact() error {
	// Each transaction has a new epoch, so its sequence numbers begin at 0.
	b := record.NewBuilder(record.BuilderOptions{Producer: &x.producer, Transactional: true})
	b.Append(time.Now().UnixMilli(), nil, make([]byte, 100))
	batch := b.Build()
	if err := inParallel(len(x.leaders), func(p int) error { return x.insist(x.leaders[p], x.write(int32(p), batch)) }); err != nil {
		return err
	}
	req := &kmsg.EndTxnRequest{Version: 5, TransactionalID: x.id, ProducerID: x.producer.ID, ProducerEpoch: x.producer.Epoch, Commit: true}
	return x.insist(x.coordinator, load.NewQuery(req, func(resp *kmsg.EndTxnResponse) error {
		if resp.ErrorCode == 0 {
			x.producer = record.Producer{ID: resp.ProducerID, Epoch: resp.ProducerEpoch}
		}
		return kerr.ErrorForCode(resp.ErrorCode)
	}))
}

func (x *transactor) write(partition int32, batch []byte) load.Query {
	req := &kmsg.ProduceRequest{Version: 12, TransactionID: &x.id, Acks: -1, TimeoutMillis: 30_000, Topics: []kmsg.ProduceRequestTopic{
		{Topic: x.topic.name, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: partition, Records: batch}}},
	}}
	return load.NewQuery(req, func(resp *kmsg.ProduceResponse) error {
		return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
	})
}

// insist repeats a request while it is refused for a passing reason.
func (x *transactor) insist(c *load.Conn, q load.Query) error {
	for {
		x.counts.sent.Add(1)
		if err := c.Ask(q); !kerr.IsRetriable(err) && !errors.Is(err, kerr.ConcurrentTransactions) {
			return err
		}
		x.counts.refused.Add(1)
		time.Sleep(retryBackoff)
	}
}
