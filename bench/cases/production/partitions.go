package production

import (
	"context"
	"time"

	"gregor/bench/harness"
	"gregor/bench/load"
)

const (
	metadataCPU  = "Metadata CPU µs"
	shutdownTime = "shutdown s"
	startTime    = "start s" // until the broker answers Metadata
	// leadsTime is the time from a broker's restart until all replicas are in sync and all
	// partitions have their preferred leaders.
	leadsTime = "leads again s"
)

func partitionCases() []harness.Case {
	return []harness.Case{
		{Name: "prod-partitions",
			Title: "3,000 (N) and 30,000 partitions, RF 3: Metadata of all topics; one of three brokers stops and starts",
			Fresh: true, Config: cluster(3), Series: manyPartitions, Main: metadataCPU + atN,
			Show: []string{
				metadataCPU + at10N, shutdownTime + atN, shutdownTime + at10N,
				startTime + atN, startTime + at10N, leadsTime + atN, leadsTime + at10N,
			}},
	}
}

func manyPartitions(ctx context.Context, t *harness.Target) error {
	topics := t.Size(30, 3)
	first, err := createWritten(ctx, t, "first", topics)
	if err != nil {
		return err
	}
	if err := measurePartitions(ctx, t, first, atN); err != nil {
		return err
	}
	if t.Server == harness.ApacheName {
		t.Note("runs only N, because it keeps a file open for each partition, and the benchmarks must fit a limit of 20,000 descriptors")
		return nil
	}
	more, err := createWritten(ctx, t, "more", 9*topics)
	if err != nil {
		return err
	}
	return measurePartitions(ctx, t, append(first, more...), at10N)
}

func measurePartitions(ctx context.Context, t *harness.Target, all []load.Partition, size string) error {
	// Leaders may have moved while the brokers were busy with new partitions.
	if err := load.AwaitLeaders(ctx, t.Addrs()[0], all, replicas(t)); err != nil {
		return err
	}
	conn, err := load.Open(ctx, load.DialTCP, t.Addrs()[0])
	if err != nil {
		return err
	}
	metadata := costs{{metadataCPU + size, conn, load.AllTopics(len(all))}}
	if err := metadata.measure(t); err != nil {
		return err
	}
	return t.Rounds(func() (harness.Figures, error) {
		f, err := restartLast(ctx, t, all)
		return suffixed(f, size), err
	})
}

// restartLast measures the shutdown and restart of the last broker. Each round begins in the same
// state: the broker leads its preferred partitions, and each partition has one new batch to sync.
func restartLast(ctx context.Context, t *harness.Target, all []load.Partition) (harness.Figures, error) {
	if err := writeEach(ctx, all); err != nil {
		return nil, err
	}
	last := len(t.Addrs()) - 1
	began := time.Now()
	if err := t.Node(last).Shutdown(ctx); err != nil {
		return nil, err
	}
	f := harness.Figures{shutdownTime: time.Since(began).Seconds()}
	began = time.Now()
	if err := t.Node(last).Restart(ctx); err != nil {
		return nil, err
	}
	if err := load.Ask(ctx, t.Addrs()[last], load.Brokers(1)); err != nil {
		return nil, err
	}
	f[startTime] = time.Since(began).Seconds()
	err := load.AwaitLeaders(ctx, t.Addrs()[0], all, replicas(t))
	f[leadsTime] = time.Since(began).Seconds()
	return f, err
}
