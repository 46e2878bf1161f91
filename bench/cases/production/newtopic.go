package production

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/bench/harness"
	"gregor/bench/load"
)

// Both times are measured from the CreateTopics request.
const (
	createdMedian     = "created p50 ms"
	createdWorst      = "created at most ms"
	firstRecordMedian = "first record p50 ms"
	firstRecordWorst  = "first record at most ms"
	othersWorst       = "others at most ms"
)

func newTopicCases() []harness.Case {
	return []harness.Case{{Name: "prod-new-topic", Title: "new topics of 3 partitions, while others produce large batches at full speed",
		Workload: harness.Workload{Partitions: 3}, Config: warmHeap(cluster(1)), Measure: newTopicsAtFullLoad, Main: firstRecordWorst,
		Show: []string{firstRecordMedian, createdMedian, createdWorst, othersWorst, harness.MBps, clientCores, jitCores}}}
}

func newTopicsAtFullLoad(ctx context.Context, t *harness.Target) (harness.Figures, error) {
	const records = 128
	others := load.Produce{Addrs: slices.Repeat(t.Addrs(), t.Case.Workload.Partitions), Topic: t.Topic, Acks: -1,
		Batch:    load.Batch(records, t.Size(1000, 10), time.Now().UnixMilli()),
		PerBatch: records, Conns: 3, InFlight: 5, Warmup: t.Warmup, Time: t.Time}
	var f harness.Figures
	var errCreate error
	var creating sync.WaitGroup
	others.Began = func() {
		creating.Go(func() { f, errCreate = newTopics(ctx, t) })
	}
	r, err := others.Run(ctx)
	creating.Wait()
	if err := errors.Join(err, errCreate); err != nil {
		return nil, err
	}
	f[harness.MBps] = harness.OfLoad(r)[harness.MBps]
	f[othersWorst] = harness.Ms(r.Quantile(100))
	if r.Requests == 0 { // the other producers were blocked for the whole round
		f[othersWorst] = harness.Ms(t.Time)
	}
	return f, nil
}

// newTopics creates topics for the duration of one benchmark round. It creates at most 10 per
// second, and at most 100 in total.
func newTopics(ctx context.Context, t *harness.Target) (harness.Figures, error) {
	addr := t.Addrs()[0]
	conn, err := load.Open(ctx, load.DialTCP, addr)
	if err != nil {
		return nil, err
	}
	var created, written []float64
	stop := t.Measured()
	for end := time.Now().Add(t.Time); len(created) == 0 || time.Now().Before(end); {
		topic := load.Topics{Name: fmt.Sprintf("new-%s-%d", t.Topic, len(created)), Count: 1, Partitions: 3, Replicas: 1}
		began := time.Now()
		if err := topic.Create(ctx, addr); err != nil {
			return nil, err
		}
		created = append(created, harness.Ms(time.Since(began)))
		if err := writeFirstRecord(conn, topic.Names()[0]); err != nil {
			return nil, err
		}
		written = append(written, harness.Ms(time.Since(began)))
		if err := load.Sleep(ctx, max(100*time.Millisecond, t.Time/100)); err != nil {
			return nil, err
		}
	}
	f := harness.Figures{createdMedian: median(created), createdWorst: slices.Max(created),
		firstRecordMedian: median(written), firstRecordWorst: slices.Max(written)}
	return f.Add(overhead(stop())), nil
}

// writeFirstRecord produces one record to a new topic. It retries every millisecond until the
// broker leads the partition.
func writeFirstRecord(conn *load.Conn, topic string) error {
	write := load.Write(load.Batch(1, 100, time.Now().UnixMilli()), load.Partition{Topic: topic})
	for {
		err := conn.Ask(write)
		if !errors.Is(err, kerr.UnknownTopicOrPartition) && !errors.Is(err, kerr.NotLeaderForPartition) {
			return err
		}
		time.Sleep(time.Millisecond)
	}
}

func median(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }
