package production

import (
	"context"
	"fmt"
	"slices"
	"time"

	"gregor/bench/harness"
	"gregor/bench/load"
	"gregor/internal/protocol/record"
)

const alone = " without readers"

const (
	backlogReaders   = 10 // concurrent readers, one per partition of a topic
	backlogTopics    = 2  // topics per round
	batchesPerSecond = 1000
)

func backlogCases() []harness.Case {
	return []harness.Case{
		{Name: "prod-backlog",
			Title:  "the first read of 2 GB after a start, cold cache, 10 readers, beside 50 producers of 10,000 records/s",
			Config: warmHeap(cluster(1)), Series: coldBacklog, Main: harness.CPUperGB,
			Show: []string{harness.P99, harness.P99 + alone, harness.Cores + alone, harness.ReadMBps, diskMB, clientCores, jitCores}},
	}
}

// backlog is a set of topics filled with identical batches of 500 KB.
type backlog struct {
	partitions []load.Partition
	endOffset  int64 // the end offset of every partition
	bytes      int   // the total size
}

// coldBacklog gives each round its own data, so that every read is cold even though Apache Kafka's
// JVM has warmed up.
func coldBacklog(ctx context.Context, t *harness.Target) error {
	live, err := create(ctx, t, load.Topics{Name: "live", Count: 1, Partitions: 30})
	if err != nil {
		return err
	}
	all := slices.Clone(live)
	backlogs := make([]backlog, 1+t.Options.Rounds) // the first is for the warm-up round
	for round := range backlogs {
		batches := t.Size(200, 3)
		if round == 0 {
			batches = t.Size(20, 3)
		}
		if backlogs[round], err = fillBacklog(ctx, t, fmt.Sprint("old-", round), batches); err != nil {
			return err
		}
		all = append(all, backlogs[round].partitions...)
	}
	if err := restartCold(ctx, t, "old", all); err != nil {
		return err
	}
	traffic := &load.Traffic{Partitions: live, Producers: 50}
	defer traffic.Close()
	if err := traffic.Start(ctx); err != nil {
		return err
	}
	err = t.Settle(func() error {
		_, err := traffic.During(batchesPerSecond, func() error { return backlogs[0].read(ctx) })
		return err
	})
	if err != nil {
		return err
	}
	return t.Rounds(func() (harness.Figures, error) { return backlogs[t.Round].measure(ctx, t, traffic) })
}

// fillBacklog writes batches to each partition of new topics. It then evicts them from the page
// cache, which frees memory for the next backlog.
func fillBacklog(ctx context.Context, t *harness.Target, name string, batches int) (backlog, error) {
	events, err := load.NewEvents(record.None, 500_000)
	if err != nil {
		return backlog{}, err
	}
	all, err := create(ctx, t, load.Topics{Name: name, Count: backlogTopics, Partitions: backlogReaders})
	if err != nil {
		return backlog{}, err
	}
	batch := events.Batch(time.Now())
	for _, topic := range load.ByTopic(all) {
		if err := load.Fill(ctx, topic[0].Topic, slices.Repeat(t.Addrs(), len(topic)), batch, batches); err != nil {
			return backlog{}, err
		}
	}
	return backlog{all, int64(batches * events.Count), len(all) * batches * len(batch)}, t.Node(0).Evict(name)
}

// read fetches the whole backlog once. It must not slow down the producers in this process, so it
// uses a single thread and lets the kernel discard the records.
func (b backlog) read(ctx context.Context) error {
	for _, topic := range load.ByTopic(b.partitions) {
		readers := load.Fetch{Addrs: slices.Repeat([]string{topic[0].Leader}, len(topic)), Topic: topic[0].Topic, Readers: 1,
			To: b.endOffset, MaxBytes: 1 << 20, MaxWait: 10 * time.Millisecond, Discard: true}
		if _, err := readers.Run(ctx); err != nil {
			return err
		}
	}
	return nil
}

// measure runs the producers twice: first alone, and then while consumers read the backlog. The CPU
// time of the second run covers serving both producers and consumers.
func (b backlog) measure(ctx context.Context, t *harness.Target, traffic *load.Traffic) (harness.Figures, error) {
	latencies, used, err := measureTraffic(t, traffic, batchesPerSecond, oneRound(ctx, t))
	if err != nil {
		return nil, err
	}
	f := harness.Figures{harness.P99 + alone: percentileMs(latencies.Acknowledged, 99), harness.Cores + alone: used.Cores(used.Server)}
	node, mb := t.Node(0), float64(b.bytes)/1e6
	if err := node.Evict("old"); err != nil {
		return nil, err
	}
	if err := t.TouchMemory(ctx, int(1.25*mb)); err != nil {
		return nil, err
	}
	before, err := node.DiskBytes()
	if err != nil {
		return nil, err
	}
	latencies, used, err = measureTraffic(t, traffic, batchesPerSecond, func() error { return b.read(ctx) })
	if err != nil {
		return nil, err
	}
	after, err := node.DiskBytes()
	f[diskMB] = float64(after-before) / 1e6
	f[harness.CPUperGB] = 1000 * used.Server.Seconds() / mb
	f[harness.ReadMBps] = mb / used.Elapsed.Seconds()
	f[harness.P99] = percentileMs(latencies.Acknowledged, 99)
	return f.Add(overhead(used)), err
}
