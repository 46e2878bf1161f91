package production

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/bench/harness"
	"gregor/bench/load"
	"gregor/internal/protocol/record"
)

const (
	diskMB         = "disk MB"
	ofNewest       = " of the newest record"
	committedCPU   = "read_committed CPU µs"
	uncommittedCPU = "read_uncommitted CPU µs"
)

func committedCases() []harness.Case {
	return []harness.Case{
		{Name: "prod-committed", Title: "the first read_committed fetch after a start: 3 GB of transactions in one partition, cold cache",
			Config: cluster(1), Series: firstCommittedFetch, Main: diskMB,
			Show: []string{harness.Millis, diskMB + ofNewest, harness.Millis + ofNewest}},
		{Name: "prod-segments", Title: "each fetch of the oldest of 10,000 segments, after a start", Fresh: true,
			Config: warmHeap(cluster(1)), Series: oldestSegment, Main: committedCPU, Show: []string{uncommittedCPU}},
	}
}

func firstCommittedFetch(ctx context.Context, t *harness.Target) error {
	all, err := create(ctx, t, load.Topics{Name: "committed", Count: 1, Partitions: 1})
	if err != nil {
		return err
	}
	p := all[0]
	newest, err := fillWithTransactions(ctx, t, p.Topic, t.Size(300, 3))
	if err != nil {
		return err
	}
	return t.Rounds(func() (harness.Figures, error) {
		if err := restartCold(ctx, t, p.Topic, all); err != nil {
			return nil, err
		}
		if err := t.TouchMemory(ctx, 200); err != nil {
			return nil, err
		}
		f, err := coldFetch(ctx, t, p, 0)
		if err != nil {
			return nil, err
		}
		last, err := coldFetch(ctx, t, p, newest)
		return f.Add(suffixed(last, ofNewest)), err
	})
}

// fillWithTransactions commits transactions of 10 MB each, and returns the offset of the last
// record.
func fillWithTransactions(ctx context.Context, t *harness.Target, topic string, count int) (newest int64, err error) {
	client, err := transactionalClient(ctx, t, "filler", topic, kgo.ProducerBatchMaxBytes(100_000))
	if err != nil {
		return 0, err
	}
	defer client.Close()
	value := make([]byte, 5000)
	records := make([]*kgo.Record, 2000)
	for range count {
		for i := range records {
			records[i] = &kgo.Record{Value: value}
		}
		if err := commit(ctx, client, records); err != nil {
			return 0, err
		}
	}
	newest = records[len(records)-1].Offset
	// The last marker is written after the commit is answered.
	visible := load.Read(load.Partition{Topic: topic}, newest, 1, load.ReadCommitted, nil)
	return newest, load.Await(ctx, func() error { return load.Ask(ctx, t.Addrs()[0], visible) })
}

// coldFetch measures one read_committed fetch of 1 MB.
func coldFetch(ctx context.Context, t *harness.Target, p load.Partition, offset int64) (harness.Figures, error) {
	before, errBefore := t.Node(0).DiskBytes()
	stop := t.Measured()
	err := load.Ask(ctx, p.Leader, load.Read(p, offset, 1<<20, load.ReadCommitted, nil))
	after, errAfter := t.Node(0).DiskBytes()
	f := harness.Figures{diskMB: float64(after-before) / 1e6, harness.Millis: harness.Ms(stop().Elapsed)}
	return f, errors.Join(err, errBefore, errAfter)
}

func oldestSegment(ctx context.Context, t *harness.Target) error {
	all, err := create(ctx, t, load.Topics{
		Name: "segments", Count: 1, Partitions: 1, Config: []string{"segment.ms", "1000", "retention.ms", "-1"},
	})
	if err != nil {
		return err
	}
	p, count := all[0], t.Size(10_000, 50)
	if err := fillSegments(ctx, p, count); err != nil {
		return err
	}
	if err := load.WantCount("segments", len(t.Node(0).Segments(p.Topic)), count); err != nil {
		return err
	}
	if err := restartCold(ctx, t, p.Topic, all); err != nil {
		return err
	}
	conn, err := load.Open(ctx, load.DialTCP, p.Leader)
	if err != nil {
		return err
	}
	return costs{
		{committedCPU, conn, load.Read(p, 0, 1, load.ReadCommitted, nil)},
		{uncommittedCPU, conn, load.Read(p, 0, 1, load.ReadUncommitted, nil)},
	}.measure(t)
}

// fillSegments writes batches of 16 KB. Their timestamps are further apart than segment.ms, so each
// gets a segment of its own.
func fillSegments(ctx context.Context, p load.Partition, count int) error {
	events, err := load.NewEvents(record.None, 16_000)
	if err != nil {
		return err
	}
	conn, err := load.Open(ctx, load.DialTCP, p.Leader)
	if err != nil {
		return err
	}
	defer conn.Close()
	now := time.Now()
	for i := range count {
		age := time.Duration(count-i) * 2 * time.Second
		if err := conn.Ask(load.Write(events.Batch(now.Add(-age)), p)); err != nil {
			return err
		}
	}
	return nil
}
