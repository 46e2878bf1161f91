package production

import (
	"context"

	"gregor/bench/harness"
	"gregor/bench/load"
)

const batchCPU = "CPU µs/batch"

func clientCases() []harness.Case {
	one := clients{producersAtN: 3, producersAt10N: 3, groups: 1, members: 1, perSecond: 100}
	many := clients{producersAtN: 50, producersAt10N: 500, groups: 2, members: 6, perSecond: batchesPerSecond}
	// Use long timeouts, so that an overloaded server shows high latency instead of losing its
	// leaders.
	patient := []string{"broker.session.timeout.ms=60000", "controller.quorum.fetch.timeout.ms=60000", "offsets.commit.timeout.ms=60000"}
	return []harness.Case{
		{Name: "prod-consumer", Title: "one consumer of 300 (N) and 3,000 partitions, 100 batches/s", Fresh: true,
			Config: warmHeap(cluster(1, patient...)), Series: one.series, Main: batchCPU + at10N,
			Show: []string{batchCPU + atN, harness.Deliver99 + at10N, clientCores + at10N, jitCores + at10N}},
		{Name: "prod-clients",
			Title: "RF 3, 300 (N) and 3,000 partitions, 50 and 500 producers, two groups of six, 10,000 records/s", Fresh: true,
			Config: warmHeap(cluster(3, patient...)), Series: many.series, Main: harness.Deliver99 + at10N,
			Show: []string{
				harness.Deliver99 + atN, harness.Deliver50 + at10N, batchCPU + atN,
				batchCPU + at10N, clientCores + atN, clientCores + at10N, jitCores + at10N,
			}},
	}
}

// clients is a benchmark case that runs the same traffic first on 3 topics and then on 30.
type clients struct {
	producersAtN, producersAt10N int
	groups, members              int
	perSecond                    int // batches per second
}

func (c clients) series(ctx context.Context, t *harness.Target) error {
	first, err := createWritten(ctx, t, "first", 3)
	if err != nil {
		return err
	}
	if err := c.measure(ctx, t, first, c.producersAtN, atN); err != nil {
		return err
	}
	more, err := createWritten(ctx, t, "more", 27)
	if err != nil {
		return err
	}
	return c.measure(ctx, t, append(first, more...), c.producersAt10N, at10N)
}

func (c clients) measure(ctx context.Context, t *harness.Target, all []load.Partition, producers int, size string) error {
	traffic := &load.Traffic{Partitions: all, Producers: t.Size(producers, 1+producers/10), Groups: c.groups, Members: c.members}
	defer traffic.Close()
	if err := traffic.Start(ctx); err != nil {
		return err
	}
	// The JVM compiles only hot code, so even a case with a low rate warms up at the high rate.
	err := t.Settle(func() error {
		_, err := traffic.During(batchesPerSecond, oneRound(ctx, t))
		return err
	})
	if err != nil {
		return err
	}
	return t.Rounds(func() (harness.Figures, error) {
		latencies, used, err := measureTraffic(t, traffic, c.perSecond, oneRound(ctx, t))
		if err != nil {
			return nil, err
		}
		f := overhead(used)
		f[batchCPU] = 1000 * harness.Ms(used.Server) / float64(latencies.Acknowledged.TotalCount())
		f[harness.Deliver50] = percentileMs(latencies.Delivered, 50)
		f[harness.Deliver99] = percentileMs(latencies.Delivered, 99)
		return suffixed(f, size), nil
	})
}

func measureTraffic(t *harness.Target, traffic *load.Traffic, perSecond int, work func() error) (load.Latencies, harness.Usage, error) {
	stop := t.Measured()
	latencies, err := traffic.During(perSecond, work)
	return latencies, stop(), err
}
