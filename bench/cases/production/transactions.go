package production

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/bench/harness"
	"gregor/bench/load"
)

const commitCPU = "CPU ms/commit"

const (
	transactionPartitions = 30
	transactionRecords    = 4  // each record goes to a different partition
	settlingProducers     = 10 // a single producer is too slow to warm up the JVM
)

func transactionCases() []harness.Case {
	return []harness.Case{
		{Name: "prod-transactions",
			Title:  "one producer's transactions, back to back: RF 3, 4 of 30 partitions each, a read_committed consumer",
			Config: warmHeap(cluster(3)), Series: backToBack, Main: harness.Commits, Show: []string{commitCPU, clientCores, jitCores}},
	}
}

// transactions counts the records of one topic.
type transactions struct {
	topic           string
	committed, read atomic.Int64
}

func backToBack(ctx context.Context, t *harness.Target) error {
	all, err := create(ctx, t, load.Topics{Name: "transactions", Count: 1, Partitions: transactionPartitions})
	if err != nil {
		return err
	}
	x := &transactions{topic: all[0].Topic}
	stopReading, err := x.startReading(ctx, t)
	if err != nil {
		return err
	}
	defer stopReading()
	producers := make([]*kgo.Client, t.Size(settlingProducers, 2))
	for i := range producers {
		if producers[i], err = transactionalClient(ctx, t, fmt.Sprint("producer-", i),
			x.topic, kgo.ProducerLinger(time.Second)); err != nil {
			return err
		}
		defer producers[i].Close()
	}
	if err := t.Settle(func() error { return x.commitInParallel(ctx, producers, t.Time) }); err != nil {
		return err
	}
	return t.Rounds(func() (harness.Figures, error) {
		stop := t.Measured()
		count, err := x.commitFor(ctx, producers[0], t.Time)
		used := stop()
		if err != nil {
			return nil, err
		}
		f := harness.Figures{harness.Commits: float64(count) / used.Elapsed.Seconds(), commitCPU: harness.Ms(used.Server) / float64(count)}
		return f.Add(overhead(used)), load.Await(ctx, x.allRead)
	})
}

func (x *transactions) startReading(ctx context.Context, t *harness.Target) (stop func(), err error) {
	client, err := kgo.NewClient(kgo.SeedBrokers(t.Addrs()...), kgo.ConsumeTopics(x.topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.FetchMaxWait(500*time.Millisecond), kgo.DisableClientMetrics())
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	var reading sync.WaitGroup
	reading.Go(func() {
		for ctx.Err() == nil {
			x.read.Add(int64(client.PollFetches(ctx).NumRecords()))
		}
	})
	return func() {
		cancel()
		reading.Wait()
		client.Close()
	}, nil
}

func (x *transactions) allRead() error {
	return load.WantCount("records were read", int(x.read.Load()), int(x.committed.Load()))
}

func (x *transactions) commitInParallel(ctx context.Context, producers []*kgo.Client, d time.Duration) error {
	errs := make([]error, len(producers))
	var wg sync.WaitGroup
	for i, producer := range producers {
		wg.Go(func() { _, errs[i] = x.commitFor(ctx, producer, d) })
	}
	wg.Wait()
	return errors.Join(errs...)
}

func (x *transactions) commitFor(ctx context.Context, producer *kgo.Client, d time.Duration) (count int, err error) {
	value := make([]byte, 200)
	records := make([]*kgo.Record, transactionRecords)
	random := rand.New(rand.NewPCG(uint64(x.committed.Load()), 0))
	for end := time.Now().Add(d); count == 0 || time.Now().Before(end); count++ {
		first := random.IntN(transactionPartitions)
		for i := range records {
			records[i] = &kgo.Record{Partition: int32((first + i) % transactionPartitions), Value: value}
		}
		if err := commit(ctx, producer, records); err != nil {
			return count, err
		}
		x.committed.Add(transactionRecords)
	}
	return count, nil
}

// transactionalClient returns a transactional producer that has already obtained its producer id.
func transactionalClient(ctx context.Context, t *harness.Target, id, topic string, more ...kgo.Opt) (*kgo.Client, error) {
	client, err := kgo.NewClient(append(more, kgo.SeedBrokers(t.Addrs()...), kgo.TransactionalID(id), kgo.DefaultProduceTopic(topic),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.MetadataMinAge(20*time.Millisecond), kgo.DisableClientMetrics())...)
	if err != nil {
		return nil, err
	}
	err = load.Await(ctx, func() error {
		_, _, err := client.ProducerID(ctx)
		return err
	})
	if err != nil {
		client.Close()
		return nil, err
	}
	return client, nil
}

// commit writes records in one transaction.
func commit(ctx context.Context, client *kgo.Client, records []*kgo.Record) error {
	if err := client.BeginTransaction(); err != nil {
		return err
	}
	written := kgo.AbortingFirstErrPromise(client)
	for _, r := range records {
		client.Produce(ctx, r, written.Promise())
	}
	if err := client.Flush(ctx); err != nil {
		return err
	}
	if err := written.Err(); err != nil {
		return err
	}
	return client.EndTransaction(ctx, kgo.TryCommit)
}
