package znodes

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"gregor/internal/cli/tool"
	"gregor/internal/controller/journal/zk"
)

const (
	// pollInterval is short because every delay during the migration adds to the clients' downtime.
	pollInterval = 25 * time.Millisecond
	thawTimeout  = 10 * time.Second
)

// execute runs all steps of the migration. After an interrupted run it starts from the beginning,
// and completed steps finish immediately.
func (r *run) execute(ctx context.Context, clusterID string) error {
	// Survive a closed output pipe. Dying in the middle of the migration could leave Kafka's
	// controller fenced.
	defer tool.SurvivePipe()()
	r.say("Step 1 of 5: check.")
	c, err := r.check(ctx, clusterID)
	if err != nil {
		return err
	}
	if err := r.m.Begin(ctx); err != nil {
		return err
	}
	r.say("Step 2 of 5: start gregor beside each broker of Apache Kafka, as its user and with its properties file:")
	r.say("    gregor server-start %s", r.file)
	r.say("  They only stand by. Step 3 begins when the last one has started.")
	if err := r.awaitStandbys(ctx, c.brokers); err != nil {
		return r.giveUp(ctx, zk.MigrationState{}, err)
	}
	frozen, err := r.m.Freeze(ctx)
	if err != nil {
		return r.giveUp(ctx, zk.MigrationState{}, err)
	}
	standbys, err := r.takeOver(ctx, frozen, c.brokers)
	if err != nil {
		return r.giveUp(ctx, frozen, err)
	}
	r.say("Step 5 of 5: gregor's brokers start. If one does not, read its log and start it again.")
	if err := r.awaitStarts(ctx, standbys); err != nil {
		return r.giveUp(ctx, frozen, err)
	}
	r.say("Done. gregor serves cluster %s. Disable the services of Apache Kafka's brokers; they cannot start any more.", clusterID)
	return nil
}

func (r *run) awaitStandbys(ctx context.Context, brokers []int32) error {
	return r.await(ctx, "gregor to stand by", func() ([]int32, error) {
		if st, err := r.m.State(ctx); err != nil {
			return nil, err
		} else if st.Phase != zk.PhaseWaiting {
			return nil, errors.New("another command has changed the migration")
		}
		standbys, err := r.m.Standbys(ctx)
		return without(brokers, standbys), err
	})
}

// takeOver waits until Apache Kafka's brokers have stopped, and imports the metadata.
func (r *run) takeOver(ctx context.Context, frozen zk.MigrationState, brokers []int32) (map[int32]zk.Standby, error) {
	znodes, err := r.m.Read(ctx, nil)
	if err != nil {
		return nil, err
	}
	c := convert(znodes, r.settings, nil)
	// Check again, because the cluster may have changed since step 1.
	if err := r.report(c); err != nil {
		return nil, err
	}
	if slices.ContainsFunc(c.brokers, func(id int32) bool { return !slices.Contains(brokers, id) }) {
		return nil, errors.New("a broker has joined the cluster since step 1")
	}
	r.say("Step 3 of 5: stop all brokers of Apache Kafka now, at the same time, with SIGTERM.")
	r.say("  Their controller is fenced, so leaders and ISRs stay. They serve until their controlled shutdown gives up.")
	standbys, err := r.awaitStops(ctx, frozen, brokers)
	if err != nil {
		return nil, err
	}
	r.say("Step 4 of 5: import the metadata. After this there is no way back.")
	// Read the znodes again. Although their controller was fenced, Kafka's brokers could still
	// write configs and ACLs to ZooKeeper until they stopped.
	if znodes, err = r.m.Read(ctx, znodes); err != nil {
		return nil, err
	}
	c = convert(znodes, r.settings, standbys)
	if err := r.report(c); err != nil {
		return nil, err
	}
	if err := r.m.Import(ctx, frozen, standbys, slices.Collect(c.image.Records())); err != nil {
		return nil, err
	}
	r.say("  Imported %s.", c.summary())
	return standbys, nil
}

func (r *run) awaitStops(ctx context.Context, frozen zk.MigrationState, brokers []int32) (ready map[int32]zk.Standby, err error) {
	began := time.Now()
	err = r.await(ctx, "Apache Kafka to stop", func() (_ []int32, err error) {
		if st, err := r.m.State(ctx); err != nil {
			return nil, err
		} else if !st.Frozen() {
			return nil, zk.ErrOvertaken
		}
		if ready, err = r.m.Standbys(ctx); err != nil {
			return nil, err
		}
		if gone := without(brokers, ready); len(gone) > 0 {
			return nil, fmt.Errorf("gregor no longer stands by for broker %s; start it again", tool.Join(gone, ", "))
		}
		maps.DeleteFunc(ready, func(_ int32, b zk.Standby) bool { return b.Released != frozen.Step })
		// Once all Kafka brokers have unlocked their log directories, also wait until the gregor
		// processes that replace them have bound their ports.
		if len(without(brokers, ready)) == 0 {
			maps.DeleteFunc(ready, func(_ int32, b zk.Standby) bool { return len(b.Endpoints) == 0 })
		}
		running := without(brokers, ready)
		if len(running) > 0 && time.Since(began) > r.stopTimeout {
			return nil, fmt.Errorf("broker %s of Apache Kafka did not stop within %v (--stop-timeout-ms)",
				tool.Join(running, ", "), r.stopTimeout)
		}
		return running, nil
	})
	return ready, err
}

func (r *run) awaitStarts(ctx context.Context, standbys map[int32]zk.Standby) error {
	return r.await(ctx, "gregor to serve", func() (starting []int32, _ error) {
		for _, id := range slices.Sorted(maps.Keys(standbys)) {
			if started, err := r.m.HasStarted(ctx, standbys[id]); err != nil {
				return nil, err
			} else if !started {
				starting = append(starting, id)
			}
		}
		return starting, nil
	})
}

// await polls the callback until it returns no broker ids. Meanwhile it prints which brokers it is
// still waiting for.
func (r *run) await(ctx context.Context, what string, missing func() ([]int32, error)) error {
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	var said []int32
	for {
		ids, err := missing()
		if err != nil || len(ids) == 0 {
			return err
		}
		if said == nil || len(ids) < len(said) {
			said = ids
			r.say("  Waiting for %s: broker%s %s", what, tool.Plural(len(ids)), tool.Join(ids, ", "))
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-tick.C:
		}
	}
}

func without(brokers []int32, standbys map[int32]zk.Standby) []int32 {
	return slices.DeleteFunc(slices.Clone(brokers), func(id int32) bool { _, ok := standbys[id]; return ok })
}

// giveUp returns control of the cluster to Apache Kafka's controller after an error or an
// interrupt, and prints the state of the migration.
func (r *run) giveUp(ctx context.Context, frozen zk.MigrationState, cause error) error {
	thawing, cancel := context.WithTimeout(context.WithoutCancel(ctx), thawTimeout)
	defer cancel()
	switch st, err := r.m.Thaw(thawing, frozen); {
	case err != nil:
		r.say("Stopped. Brokers of Apache Kafka may be unable to start until you run --execute or --rollback: %v", err)
	case st.Phase == zk.PhaseDone:
		r.say("Stopped. The metadata is imported, and gregor's brokers start without this command.")
	case st.Phase == zk.PhaseWaiting:
		r.say(
			"Stopped. The cluster is still Apache Kafka's, and its brokers can be started. --execute continues, and --rollback goes back.")
	}
	if ctx.Err() != nil {
		return tool.Exit(tool.Interrupted)
	}
	return cause
}

func (r *run) rollback(ctx context.Context) error {
	if err := r.m.Rollback(ctx); err != nil {
		return fmt.Errorf("cannot roll back: %w", err)
	}
	r.say(
		"The cluster is Apache Kafka's, and nothing of gregor is in ZooKeeper. gregor's brokers stop. Start those of Apache Kafka that do not run.")
	return nil
}
