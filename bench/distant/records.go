package distant

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/bench/harness"
	"gregor/bench/load"
)

// produce measures one producer at full speed. Its records have 10,000 different keys.
func produce(r *run, v variation) error {
	t, err := r.createFor(v, 3, limited...)
	if err := errors.Join(err, r.TouchMemory(r.ctx, r.Options.Touch)); err != nil {
		return err
	}
	c, err := r.client(v, kgo.DefaultProduceTopic(t.name))
	if err != nil {
		return err
	}
	var acknowledged progress
	count := func(_ *kgo.Record, err error) { acknowledged.add(1, err) }
	values := texts(cmp.Or(v.recordBytes, 1000))
	go func(ctx context.Context) {
		for i := 0; ctx.Err() == nil; i++ {
			key := strconv.AppendInt(nil, int64(i%10_000), 10)
			c.Produce(ctx, &kgo.Record{Partition: int32(i % len(t.partitions)), Key: key, Value: values[i%len(values)]}, count)
		}
	}(r.ctx)
	return r.WarmRounds(func() (harness.Figures, error) { return r.rate(&acknowledged, r.waitOneRound) })
}

// consume measures consumers of 160 MB in batches of 16 KB.
func consume(r *run, v variation) error {
	const recordsInBatch = 16
	t, err := r.createFor(v, 1)
	if err != nil {
		return err
	}
	batches := r.Size(10_000, 1000) / len(t.partitions)
	if err := r.fill(t, load.Batch(recordsInBatch, 1000, time.Now().UnixMilli()), batches); err != nil {
		return err
	}
	return r.readRepeatedly(t, v, batches*recordsInBatch*len(t.partitions))
}

// consumeCommitted measures consumers of small transactions, of which every third is aborted.
func consumeCommitted(r *run, v variation) error {
	const producers, recordsInTransaction = 6, 300
	t, err := r.createFor(v, 1)
	if err != nil {
		return err
	}
	committed, values := r.Size(40, 4), texts(1000)
	err = inParallel(producers, func(i int) error {
		c, err := r.client(variation{}, kgo.DefaultProduceTopic(t.name), kgo.TransactionalID(t.name+strconv.Itoa(i)))
		for n := 0; n < committed*3/2 && err == nil; n++ {
			records := make([]*kgo.Record, recordsInTransaction)
			for k := range records {
				records[k] = &kgo.Record{Partition: int32(k % len(t.partitions)), Value: values[k]}
			}
			err = errors.Join(c.BeginTransaction(), c.ProduceSync(r.ctx, records...).FirstErr(), c.EndTransaction(r.ctx, n%3 != 0))
		}
		return err
	})
	if err != nil {
		return err
	}
	return r.readRepeatedly(t, v, producers*committed*recordsInTransaction)
}

// readRepeatedly measures one new consumer after the other. Each reads a topic that has a number of
// records from its start.
func (r *run) readRepeatedly(t topic, v variation, records int) error {
	var read progress
	readOnce := func(end time.Time) error {
		c, err := r.client(v, kgo.ConsumeTopics(t.name))
		if err != nil {
			return err
		}
		defer c.Close()
		for left := records; left > 0 && time.Now().Before(end); {
			fetches := c.PollFetches(r.ctx)
			left -= fetches.NumRecords()
			if left < 0 {
				return load.WantCount("records", records-left, records)
			}
			if err := fetches.Err(); err != nil {
				return err
			}
			read.add(fetches.NumRecords(), nil)
		}
		return nil
	}
	return r.WarmRounds(func() (harness.Figures, error) {
		return r.rate(&read, func() (err error) {
			for end := time.Now().Add(r.Time); err == nil && time.Now().Before(end); {
				err = readOnce(end)
			}
			return err
		})
	})
}

// followTail measures the time from a near producer of 1,000 records a second to a consumer.
func followTail(r *run, v variation) error {
	t, err := r.createFor(v, 3)
	if err != nil {
		return err
	}
	producer, errProducer := r.client(variation{}, kgo.DefaultProduceTopic(t.name), kgo.ProducerLinger(0))
	consumer, errConsumer := r.client(v, kgo.ConsumeTopics(t.name))
	if err := errors.Join(errProducer, errConsumer); err != nil {
		return err
	}
	ctx, began := r.ctx, time.Now()
	var read progress
	go func() {
		for i := 0; ctx.Err() == nil; i++ {
			due := time.Duration(i) * time.Millisecond
			time.Sleep(due - time.Since(began))
			value := make([]byte, 1000)
			binary.BigEndian.PutUint64(value, uint64(due))
			producer.Produce(ctx, &kgo.Record{Partition: int32(i % len(t.partitions)), Value: value}, func(_ *kgo.Record, err error) {
				read.add(0, err)
			})
		}
	}()
	var mu sync.Mutex // guards took
	var took times
	go func() {
		for ctx.Err() == nil {
			fetches := consumer.PollFetches(ctx)
			mu.Lock()
			for record := range fetches.RecordsAll() {
				took = append(took, time.Since(began)-time.Duration(binary.BigEndian.Uint64(record.Value)))
			}
			mu.Unlock()
			read.add(fetches.NumRecords(), fetches.Err())
		}
	}()
	return r.WarmRounds(func() (harness.Figures, error) {
		mu.Lock()
		first := len(took)
		mu.Unlock()
		f, err := r.rate(&read, r.waitOneRound)
		if err != nil {
			return nil, err
		}
		mu.Lock()
		round := slices.Clone(took[min(first, len(took)-1):])
		mu.Unlock()
		f[harness.Deliver50] = harness.Ms(round.percentile(50))
		return f, nil
	})
}
