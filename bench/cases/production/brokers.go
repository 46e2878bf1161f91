package production

import (
	"context"
	"errors"
	"time"

	"gregor/bench/harness"
	"gregor/bench/load"
)

func brokerCases() []harness.Case {
	return []harness.Case{
		{Name: "prod-brokers-5", Title: "5 idle brokers that lead 100 partitions each, RF 3", Fresh: true,
			Config: cluster(5), Series: idleBrokers, Main: harness.Cores, Show: []string{jitCores}},
		{Name: "prod-brokers-30", Title: "30 idle brokers that lead 100 partitions each, RF 3", Fresh: true,
			Config: cluster(30), Series: idleBrokers, Main: harness.Cores,
			Except: map[string]string{
				harness.ApacheName: "runs only prod-brokers-5, because the heaps of 30 Java processes do not fit into 24 GB",
			}},
	}
}

func idleBrokers(ctx context.Context, t *harness.Target) error {
	if _, err := createWritten(ctx, t, "idle", len(t.Addrs())); err != nil {
		return err
	}
	// Measure for long enough to include one long poll of each idle gregor follower.
	round := max(t.Time, time.Duration(t.Size(10, 0))*time.Second)
	if err := t.Settle(oneRound(ctx, t)); err != nil {
		return err
	}
	return t.Rounds(func() (harness.Figures, error) {
		stop := t.Measured()
		err := load.Sleep(ctx, round)
		used := stop()
		// Check that all brokers are alive, because a dead broker would look perfectly idle.
		for _, addr := range t.Addrs() {
			err = errors.Join(err, load.Ask(ctx, addr, load.Brokers(len(t.Addrs()))))
		}
		return harness.Figures{harness.Cores: used.Cores(used.Server), jitCores: used.Cores(used.JIT)}, err
	})
}
