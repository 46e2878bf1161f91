package doctor

import (
	"context"
	"errors"
	"slices"

	"gregor/internal/admin/balance/plan"
	"gregor/internal/admin/balance/run"
	"gregor/internal/base/clock"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// balance contains the plan that gregor balance would make, and the moves in progress.
type balance struct {
	plan *plan.Plan
	// running holds two snapshots of the replica moves in progress, taken one sampling interval
	// apart.
	running [2][]run.Move
}

// lookTimeouts times --timeout-ms is the time limit for reading the cluster's state with run.Look.
// The extra time lets run.Look retry failed requests.
const lookTimeouts = 2

// balance computes the same plan as gregor balance, so that the doctor never recommends a command
// that would do nothing. It opens its own connections, because it runs concurrently with the other
// checks.
func (c *collector) balance(ctx context.Context, visits []*visit) error {
	if len(c.facts.Topics) == 0 {
		return nil
	}
	if len(visits) == 0 || len(visits) < len(c.facts.Brokers) {
		return errors.New("not all brokers answer")
	}
	connections := map[int32]*connection{run.AnyBroker: c.connect(visits[0].broker.Address)}
	for _, v := range visits {
		connections[v.broker.ID] = c.connect(v.broker.Address)
	}
	for _, conn := range connections {
		defer conn.close()
	}
	client := func(id int32) kmsg.Requestor {
		if conn := connections[id]; conn != nil {
			return conn
		}
		return &connection{failed: errors.New("a broker has started meanwhile")}
	}

	looking, cancel := context.WithTimeout(ctx, lookTimeouts*c.Timeout)
	defer cancel()
	cluster, err := run.Look(looking, client)
	if err != nil {
		return err
	}
	b := &balance{}
	if slices.ContainsFunc(cluster.Topics, isMoving) {
		if b.running, err = c.sampleMoves(ctx, client); err != nil {
			return err
		}
	}
	if b.plan, err = plan.Make(cluster, plan.Goal{Even: true}); err != nil {
		return err
	}
	c.facts.balance = b
	return nil
}

func isMoving(t plan.Topic) bool {
	return slices.ContainsFunc(t.Partitions, func(p plan.Partition) bool { return p.Moving })
}

func (c *collector) sampleMoves(ctx context.Context, client run.Client) (samples [2][]run.Move, err error) {
	if samples[0], err = run.Running(ctx, client); err != nil {
		return samples, err
	}
	if !clock.Sleep(ctx, c.Interval) {
		return samples, ctx.Err()
	}
	samples[1], err = run.Running(ctx, client)
	return samples, err
}
