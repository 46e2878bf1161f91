package production

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gregor/bench/harness"
	"gregor/bench/load"
	"gregor/internal/protocol/record"
)

// These are the names of the metrics. "MB" means megabytes before compression.
const (
	gzipCPU        = "gzip CPU ms/MB"
	zstdCPU        = "zstd CPU ms/MB"
	recompressCPU  = "snappy to zstd CPU ms/MB"
	recompressedKB = "snappy to zstd stored KB" // the stored size of a batch, which exposes weaker compression
)

func compressionCases() []harness.Case {
	return []harness.Case{
		{Name: "prod-compression", Title: "compressed batches of 1 MB of JSON: 4 connections, 5 in flight, 4 partitions", NoTopic: true,
			Config: warmHeap(cluster(1)), Measure: compressions, Main: gzipCPU, Show: []string{zstdCPU, recompressCPU, recompressedKB}},
	}
}

type compression struct {
	figure       string
	sent, stored record.Codec
}

func compressions(ctx context.Context, t *harness.Target) (harness.Figures, error) {
	all := []compression{
		{gzipCPU, record.Gzip, record.Gzip}, {zstdCPU, record.Zstd, record.Zstd}, {recompressCPU, record.Snappy, record.Zstd},
	}
	f := harness.Figures{}
	for _, c := range all {
		topic := harness.Topic{Name: t.Topic + "-" + c.sent.String(), Partitions: 4}
		if c.stored != c.sent {
			topic.Compression = c.stored.String()
		}
		if err := t.Create(ctx, topic); err != nil {
			return nil, err
		}
		one, err := c.measure(ctx, t, topic, t.Time/time.Duration(len(all)))
		if err := errors.Join(err, t.Drop(ctx, topic)); err != nil {
			return nil, err
		}
		f.Add(one)
	}
	return f, nil
}

// measure sends a fixed number of batches, and waits for all of them. With a fixed duration, the
// batches still in flight at the end would distort the result.
func (c compression) measure(ctx context.Context, t *harness.Target, topic harness.Topic, d time.Duration) (harness.Figures, error) {
	events, err := load.NewEvents(c.sent, 1_000_000)
	if err != nil {
		return nil, err
	}
	batch := events.Batch(time.Now())
	storedBytes, err := c.writeFirst(ctx, load.Partition{Topic: topic.Name, Leader: t.Addrs()[0]}, batch)
	if err != nil {
		return nil, err
	}
	producers := load.Produce{Addrs: slices.Repeat(t.Addrs(), topic.Partitions), Topic: topic.Name, Acks: -1, Batch: batch,
		PerBatch: events.Count, Conns: 4, InFlight: 5, Count: t.Size(60, 2), Time: time.Hour}
	var total load.Result
	stop := t.Measured()
	for end := time.Now().Add(d); total.Requests == 0 || time.Now().Before(end); {
		r, err := producers.Run(ctx)
		if err != nil {
			return nil, err
		}
		total.Add(r)
	}
	mb := float64(total.Requests) * float64(events.Bytes) / 1e6
	f := harness.Figures{c.figure: harness.Ms(stop().Server) / mb}
	if c.stored != c.sent {
		f[recompressedKB] = float64(storedBytes) / 1e3
	}
	return f, nil
}

// writeFirst writes the first batch of a partition, and checks how it is stored.
func (c compression) writeFirst(ctx context.Context, p load.Partition, batch record.Batch) (storedBytes int, err error) {
	if err := load.Ask(ctx, p.Leader, load.Write(batch, p)); err != nil {
		return 0, err
	}
	var stored record.Batch
	if err := load.Ask(ctx, p.Leader, load.Read(p, 0, 1, load.ReadUncommitted, func(b record.Batch) { stored = b })); err != nil {
		return 0, err
	}
	if stored.Codec() != c.stored {
		return 0, fmt.Errorf("a batch is stored as %v in place of %v", stored.Codec(), c.stored)
	}
	return len(stored), load.WantCount("stored records", int(stored.NumRecords()), int(batch.NumRecords()))
}
