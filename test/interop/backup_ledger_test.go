package interop

import (
	"context"
	"maps"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/test/kit"
)

const ledgerPartitions = 6

// ledger is a topic to which producers write numbered transactions, with one record in each
// partition. The key is the producer's name, and the value is the number.
//
// After each commit a producer stores the number with the position of the group of its name. So
// that position stands for output that must be there.
type ledger struct {
	topic string
	mu    sync.Mutex
	last  map[string]int // the last committed transaction of each producer
}

func newLedger(topic string) *ledger { return &ledger{topic: topic, last: map[string]int{}} }

func isAbortedInLedger(n int) bool { return n%4 == 3 }

// startProducer returns when the producer has committed its first transactions.
func (l *ledger) startProducer(a access, name string, pause time.Duration, options ...kgo.Opt) (stop func()) {
	options = append(options, kgo.TransactionalID(name), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0))
	producer := a.client(options...)
	stop = keepDoing(a.t, name, pause, func(ctx context.Context, n int) error { return l.transact(ctx, producer, name, n) })
	kit.Until(a.t, name+" commits", func() bool { return l.committed()[name] > 0 })
	return stop
}

func (l *ledger) transact(ctx context.Context, producer *kgo.Client, name string, n int) error {
	if err := producer.BeginTransaction(); err != nil {
		return err
	}
	var records []*kgo.Record
	for partition := range int32(ledgerPartitions) {
		records = append(records, &kgo.Record{Topic: l.topic, Partition: partition, Key: []byte(name), Value: []byte(strconv.Itoa(n))})
	}
	if err := producer.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return err
	}
	if isAbortedInLedger(n) {
		return producer.EndTransaction(ctx, kgo.TryAbort)
	}
	if err := producer.EndTransaction(ctx, kgo.TryCommit); err != nil {
		return err
	}
	l.mu.Lock()
	l.last[name] = n
	l.mu.Unlock()
	var position kadm.Offsets
	position.Add(kadm.Offset{Topic: l.topic, At: records[0].Offset + 1, LeaderEpoch: -1, Metadata: strconv.Itoa(n)})
	return kadm.NewClient(producer).CommitAllOffsets(ctx, name, position)
}

// committed returns the last transaction of each producer whose commit has been acknowledged.
func (l *ledger) committed() map[string]int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return maps.Clone(l.last)
}

// positioned returns the transaction that the position of each producer's group stands for.
func (l *ledger) positioned(a access) map[string]int {
	numbers := l.committed()
	for name := range numbers {
		a.checkPositions(name)
		position, _ := a.positions(name).Lookup(l.topic, 0)
		numbers[name], _ = strconv.Atoi(position.Metadata)
	}
	return numbers
}

// checkLedger checks that a restored ledger has no aborted transaction, and the whole of those up
// to the given numbers. It returns the producers that have a part of a later one.
func checkLedger(a access, topic string, upTo ...map[string]int) (cut map[string]bool) {
	a.t.Helper()
	type transaction struct {
		producer string
		n        int
	}
	records := map[transaction]int{}
	for _, r := range a.committed(topic) {
		records[transaction{string(r.Key), kit.MustGet(strconv.Atoi(string(r.Value)))}]++
	}
	cut = map[string]bool{}
	for tx, count := range records {
		if isAbortedInLedger(tx.n) || count > ledgerPartitions {
			a.t.Fatalf("%s has %d records of the transaction %+v", topic, count, tx)
		}
		if count < ledgerPartitions {
			cut[tx.producer] = true
		}
	}
	for _, numbers := range upTo {
		for producer, last := range numbers {
			for n := range last + 1 {
				if count := records[transaction{producer, n}]; !isAbortedInLedger(n) && count != ledgerPartitions {
					a.t.Fatalf("%s has %d records of transaction %d of %s, want all up to transaction %d", topic, count, n, producer, last)
				}
			}
		}
	}
	return cut
}
