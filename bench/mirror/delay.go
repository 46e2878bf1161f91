package mirror

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/bench/harness"
	"gregor/bench/load"
)

// The moderate load.
const (
	recordsPerSecond = 2000
	recordBytes      = 1000
	livePartitions   = 12
)

// live is a producer at the source, and a consumer of the copy.
type live struct {
	*run
	producer, consumer *kgo.Client
	epoch              time.Time // each record begins with the nanoseconds from epoch to its sending
}

// newLive connects the clients of a topic that is being copied, and waits for a first record.
func (r *run) newLive(topic string) (*live, error) {
	l := &live{run: r, epoch: time.Now()}
	var err error
	l.producer, err = kgo.NewClient(kgo.SeedBrokers(r.sourceAddr()), kgo.DefaultProduceTopic(topic), kgo.ProducerLinger(0),
		kgo.RecordPartitioner(kgo.RoundRobinPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
	if err != nil {
		return nil, err
	}
	r.stop = append(r.stop, l.producer.Close)
	if l.consumer, err = kgo.NewClient(kgo.SeedBrokers(r.targetAddr()), kgo.ConsumeTopics(topic)); err != nil {
		return nil, err
	}
	r.stop = append(r.stop, l.consumer.Close)
	_, err = l.measure(time.Second)
	return l, err
}

// measure sends records for some time, and returns their delays until the consumer has them.
func (l *live) measure(d time.Duration) (harness.Figures, error) {
	count := int(d.Seconds() * recordsPerSecond)
	ctx, fail := context.WithCancelCause(l.ctx)
	var sending sync.WaitGroup
	defer sending.Wait()
	defer fail(nil)
	sending.Go(func() { l.send(ctx, count, fail) })
	delays := load.NewHistogram()
	for delays.TotalCount() < int64(count) {
		fetches := l.consumer.PollFetches(ctx)
		if err := errors.Join(context.Cause(ctx), fetches.Err()); err != nil {
			return nil, fmt.Errorf("after %d of %d records: %w", delays.TotalCount(), count, err)
		}
		now := time.Since(l.epoch)
		for record := range fetches.RecordsAll() {
			if err := delays.RecordValue(int64(now) - int64(binary.BigEndian.Uint64(record.Value))); err != nil {
				return nil, err
			}
		}
	}
	return harness.Distribution(harness.Delivered, delays), load.WantCount("records", int(delays.TotalCount()), count)
}

// send sends records at a fixed rate, however slowly the source answers.
func (l *live) send(ctx context.Context, count int, fail func(error)) {
	filler := load.Random(recordBytes - 8)
	began := time.Now()
	for i := 0; i < count && ctx.Err() == nil; i++ {
		time.Sleep(time.Until(began.Add(time.Duration(i) * time.Second / recordsPerSecond)))
		value := binary.BigEndian.AppendUint64(make([]byte, 0, recordBytes), uint64(time.Since(l.epoch)))
		l.producer.Produce(l.ctx, &kgo.Record{Value: append(value, filler...)}, func(_ *kgo.Record, err error) {
			if err != nil {
				fail(err)
			}
		})
	}
}

func delay(r *run) error {
	topics := load.Topics{Name: "live", Count: 1, Partitions: livePartitions, Replicas: 1}
	if _, err := r.create(topics); err != nil {
		return err
	}
	if _, _, err := r.follow(topics, tuning{tasks: 1}); err != nil {
		return err
	}
	l, err := r.newLive(topics.Names()[0])
	if err != nil {
		return err
	}
	return r.WarmRounds(func() (harness.Figures, error) { return l.measure(time.Duration(r.Size(10, 3)) * time.Second) })
}

// besideBacklog measures the delay while a large topic joins the same mirror, and catches up. rate
// is the mirror's limit.
func besideBacklog(r *run, rate string) error {
	topics := load.Topics{Name: "live", Count: 1, Partitions: livePartitions, Replicas: 1}
	if _, err := r.create(topics); err != nil {
		return err
	}
	c, _, err := r.follow(topics, tuning{})
	if err != nil {
		return err
	}
	if err := c.(gregorMirror).command("update", "--rate", rate); err != nil {
		return err
	}
	l, err := r.newLive(topics.Names()[0])
	if err != nil {
		return err
	}
	return r.Rounds(func() (harness.Figures, error) {
		large := load.Topics{Name: fmt.Sprint("large", r.Round), Count: 1, Partitions: 32, Replicas: 1}
		b := &backlog{run: r, copier: c, batch: largeBatch()}
		var err error
		if b.copies, err = r.create(large); err != nil {
			return nil, err
		}
		if b.target, err = load.Open(r.ctx, load.DialTCP, r.targetAddr()); err != nil {
			return nil, err
		}
		if err := errors.Join(b.write(r.Size(40, 15)), r.Sync(r.ctx), r.TouchMemory(r.ctx, r.Options.Touch)); err != nil {
			return nil, err
		}
		if err := c.(gregorMirror).command("update", "--topics", "live-.*|"+large.Name+"-.*"); err != nil {
			return nil, err
		}
		return l.beside(b, large)
	})
}

// beside measures the delays while a new topic catches up, and the rate of that topic.
func (l *live) beside(b *backlog, topics load.Topics) (harness.Figures, error) {
	var delays harness.Figures
	var errDelays error
	var measuring sync.WaitGroup
	measuring.Go(func() { delays, errDelays = l.measure(time.Duration(l.Size(10, 5)) * time.Second) })
	defer measuring.Wait()
	if _, err := topics.Serving(l.ctx, l.targetAddr()); err != nil {
		return nil, err
	}
	first := progress{at: time.Now()}
	last, err := b.watch(time.Minute)
	measuring.Wait()
	return harness.Figures{harness.MBps: last.mbpsSince(first)}.Add(delays), errors.Join(err, errDelays)
}
