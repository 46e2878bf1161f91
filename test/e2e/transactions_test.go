package e2e

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/test/kit"
)

// visible consumes partition 0 with read_committed until it has seen the given last value. It
// returns all values that it has read, in order.
func visible(t *testing.T, addr, topic, last string) (values []string) {
	t.Helper()
	ctx := kit.Context(t)
	c := kit.Client(t, addr, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().AtStart()}}),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	defer c.Close()
	for !slices.Contains(values, last) {
		fetches := c.PollFetches(ctx)
		if ctx.Err() != nil {
			t.Fatalf("%q is not read; before it are %q", last, values)
		}
		fetches.EachRecord(func(r *kgo.Record) { values = append(values, string(r.Value)) })
	}
	return values
}

// transact writes one record in a transaction, and then commits or aborts it.
func transact(ctx context.Context, p *kgo.Client, topic, value string, try kgo.TransactionEndTry) error {
	if err := p.BeginTransaction(); err != nil {
		return err
	}
	if err := p.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte(value)}).FirstErr(); err != nil {
		return err
	}
	return p.EndTransaction(ctx, try)
}

// TestTransactionsWhenTheCoordinatorDies kills the coordinator while a transaction is open. The new
// coordinator must commit or abort the transaction, as the producer requests.
func TestTransactionsWhenTheCoordinatorDies(t *testing.T) {
	parallelInGate(t)
	c := startCluster(t, "transaction.state.log.num.partitions=3")
	ctx := kit.Context(t)
	p := clusterClient(t, c, kgo.TransactionalID("app"), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0))
	adm := kadm.NewClient(clusterClient(t, c))
	two := "2"
	if _, err := adm.CreateTopic(ctx, 1, 3, map[string]*string{"min.insync.replicas": &two}, "t"); err != nil {
		t.Fatal(err)
	}
	var want []string
	n := 0
	value := func(try kgo.TransactionEndTry) string {
		n++
		v := fmt.Sprint(n, map[bool]string{true: " committed", false: " aborted"}[bool(try)])
		if try {
			want = append(want, v)
		}
		return v
	}
	for _, try := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort} {
		for i := range 10 {
			how := kgo.TransactionEndTry(i%3 != 0)
			if err := transact(ctx, p, "t", value(how), how); err != nil {
				t.Fatal(err)
			}
		}
		if err := p.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		kit.Produce(t, p, &kgo.Record{Topic: "t", Value: []byte(value(try))})
		id := transactionCoordinator(t, adm, "app")
		c.Node(id).Kill()
		began := time.Now()
		if err := p.EndTransaction(ctx, try); err != nil {
			t.Fatal(err)
		}
		t.Logf("node %d, the coordinator, was killed; the open transaction ended after %v", id, time.Since(began).Round(time.Millisecond))
		if err := transact(ctx, p, "t", value(kgo.TryCommit), kgo.TryCommit); err != nil {
			t.Fatal(err)
		}
		c.Node(id).Restart(t)
		awaitInSync(t, adm, "t", 3)
	}
	if got := visible(t, c.Addrs()[0], "t", want[len(want)-1]); !slices.Equal(got, want) {
		t.Errorf("visible are\n%q, not\n%q", got, want)
	}
	awaitStable(t, adm, "t")
}

func transactionCoordinator(t *testing.T, adm *kadm.Client, id string) (node int32) {
	t.Helper()
	kit.Retry(t, func() error {
		found := adm.FindTxnCoordinators(kit.Context(t), id)[id]
		node = found.NodeID
		return found.Err
	})
	return node
}

// awaitStable waits until the last stable offset of the topic's partition 0 has reached the high
// watermark.
func awaitStable(t *testing.T, adm *kadm.Client, topic string) {
	t.Helper()
	ctx := kit.Context(t)
	kit.Eventually(t, func() error {
		stable, err := adm.ListCommittedOffsets(ctx, topic)
		ends, err2 := adm.ListEndOffsets(ctx, topic)
		s, _ := stable.Lookup(topic, 0)
		e, _ := ends.Lookup(topic, 0)
		if err := errors.Join(err, err2, s.Err, e.Err); err != nil || s.Offset != e.Offset {
			return fmt.Errorf("the last stable offset is %d, the high watermark %d: %v", s.Offset, e.Offset, err)
		}
		return nil
	})
}

// TestZombie starts several producers with the same transactional id, one after another. Each new
// producer aborts the open transaction of the previous one. The previous producer is then fenced:
// it can neither write a record nor commit.
func TestZombie(t *testing.T) {
	s := kit.Start(t, kit.Options{Extra: oneTransactionLog})
	ctx := kit.Context(t)
	kit.CreateTopic(t, s.Addr, "t", 1)
	newProducer := func() *kgo.Client { return kit.Client(t, s.Addr, kgo.TransactionalID("app"), kgo.ProducerLinger(0)) }
	writing, older := newProducer(), newProducer()
	if err := writing.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	kit.Produce(t, writing, &kgo.Record{Topic: "t", Value: []byte("oldest, open")})
	if err := transact(ctx, older, "t", "older, committed", kgo.TryCommit); err != nil {
		t.Fatal(err)
	}
	if err := older.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	kit.Produce(t, older, &kgo.Record{Topic: "t", Value: []byte("older, open")})

	newer := newProducer()
	if err := transact(ctx, newer, "t", "newer", kgo.TryCommit); err != nil {
		t.Fatal(err)
	}
	if err := older.EndTransaction(ctx, kgo.TryCommit); !fenced(err) {
		t.Errorf("the older producer, fenced, gets %v for its commit", err)
	}
	if err := writing.ProduceSync(ctx, &kgo.Record{Topic: "t", Value: []byte("zombie")}).FirstErr(); !fenced(err) {
		t.Errorf("the oldest producer, fenced, gets %v for a record", err)
	}
	if err := transact(ctx, newer, "t", "last", kgo.TryCommit); err != nil {
		t.Fatalf("the newer producer is disturbed by the older: %v", err)
	}
	want := []string{"older, committed", "newer", "last"}
	if got := visible(t, s.Addr, "t", "last"); !slices.Equal(got, want) {
		t.Errorf("visible are %q, not %q", got, want)
	}
}

// oneTransactionLog holds settings that let __transaction_state work on a single broker. They also
// make the broker check for timed-out transactions often.
var oneTransactionLog = []string{
	"transaction.state.log.replication.factor=1", "transaction.state.log.min.isr=1", "transaction.state.log.num.partitions=3",
	"transaction.abort.timed.out.transaction.cleanup.interval.ms=100",
}

func fenced(err error) bool {
	return errors.Is(err, kerr.ProducerFenced) || errors.Is(err, kerr.InvalidProducerEpoch) || errors.Is(err, kerr.InvalidTxnState)
}

// TestAbandonedTransaction leaves a transaction open, which blocks read_committed consumers. When
// the transaction times out, it is aborted and the consumers continue. The producer gets an error
// if it returns after that.
func TestAbandonedTransaction(t *testing.T) {
	parallelInGate(t)
	s := kit.Start(t, kit.Options{Extra: oneTransactionLog})
	ctx := kit.Context(t)
	kit.CreateTopic(t, s.Addr, "t", 1)
	const timeout = 4 * time.Second
	// Allow the abort to come slightly early, because the broker's clock counts whole milliseconds
	// and may be adjusted.
	const early = timeout - 100*time.Millisecond
	lost := kit.Client(t, s.Addr, kgo.TransactionalID("lost"), kgo.TransactionTimeout(timeout), kgo.ProducerLinger(0))
	began := time.Now()
	if err := lost.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	kit.Produce(t, lost, &kgo.Record{Topic: "t", Value: []byte("abandoned")})
	if err := transact(ctx, kit.Client(t, s.Addr, kgo.TransactionalID("other")), "t", "behind it", kgo.TryCommit); err != nil {
		t.Fatal(err)
	}
	// The last stable offset must still be 0. The exception is a machine so slow that the
	// transaction has already timed out.
	cl := kit.Client(t, s.Addr)
	adm := kadm.NewClient(cl)
	stable, err := adm.ListCommittedOffsets(ctx, "t")
	if o, _ := stable.Lookup("t", 0); err != nil || o.Offset != 0 && time.Since(began) < early {
		t.Errorf("with a transaction open, the last stable offset is %d, not 0: %v", o.Offset, err)
	}
	if got := visible(t, s.Addr, "t", "behind it"); !slices.Equal(got, []string{"behind it"}) {
		t.Errorf("visible are %q", got)
	}
	took := time.Since(began)
	if took < early {
		t.Errorf("the abandoned transaction was aborted after %v, and had %v", took, timeout)
	}
	if err := lost.EndTransaction(ctx, kgo.TryCommit); err == nil {
		t.Error("the producer of a transaction that was aborted has it committed")
	}
	awaitStable(t, adm, "t")
	if producers := openProducers(t, cl, "t"); producers != 0 {
		t.Errorf("%d producers have an open transaction", producers)
	}
	t.Logf("readers go on after %v", took.Round(time.Millisecond))
}

// openProducers returns the number of producers that have an open transaction in partition 0.
func openProducers(t *testing.T, cl *kgo.Client, topic string) (n int) {
	t.Helper()
	req := kmsg.NewPtrDescribeProducersRequest()
	req.Topics = []kmsg.DescribeProducersRequestTopic{{Topic: topic, Partitions: []int32{0}}}
	resp, err := req.RequestWith(kit.Context(t), cl)
	if err != nil || len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		t.Fatalf("%+v, %v", resp, err)
	}
	for _, p := range resp.Topics[0].Partitions[0].ActiveProducers {
		if p.CurrentTxnStartOffset >= 0 {
			n++
		}
	}
	return n
}
