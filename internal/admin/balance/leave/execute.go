package leave

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gregor/internal/admin/balance/plan"
	"gregor/internal/admin/balance/run"
	"gregor/internal/protocol/request"
)

// maxRounds limits the number of attempts to empty a broker that keeps receiving new replicas.
const maxRounds = 20

// decommission holds the state of one call of Execute.
type decommission struct {
	client  run.Client
	task    Task
	options run.Options
	timing  timing
	goal    plan.Goal
	dir     *directory // dir is nil when whole nodes are decommissioned.

	rounds     int
	cordoned   []int32             // brokers whose cordon this call has changed
	votedUntil map[int32]time.Time // votedUntil records when each running voter left the quorum.
	outcome    Outcome
}

// Execute performs a decommission. It returns when the nodes may be stopped, or have been
// unregistered. It runs the checks of Prepare before it changes anything. If ctx ends, Execute
// returns promptly; the cordon stays, and running moves continue.
func Execute(ctx context.Context, client run.Client, t Task, o run.Options) (Outcome, error) {
	t, err := t.validated()
	if err != nil {
		return Outcome{}, err
	}
	p, err := Prepare(ctx, client, t)
	if err != nil {
		return Outcome{}, err
	}
	err = run.Check(ctx, client, p.Plan, o)
	if err == nil {
		err = p.members.checkPermissions()
	}
	if err != nil {
		return Outcome{}, err
	}
	d := &decommission{
		client:     client,
		task:       t,
		options:    o,
		timing:     timingOf(o),
		goal:       p.goal,
		dir:        p.dir,
		votedUntil: map[int32]time.Time{},
	}
	switch {
	case t.LogDir == "":
		err = d.removeNodes(ctx, p)
	case d.dir == nil:
		err = d.forgetDirectory(ctx)
	default:
		err = d.emptyDirectory(ctx)
	}
	// Advise the operator to keep the disks if any topic is tiered. The reassignments copied only
	// the records on each leader's disk. A former replica may have older records, and they are the
	// last copy if the remote store has lost them.
	if err == nil && slices.ContainsFunc(p.Cluster.Topics, func(t plan.Topic) bool { return t.Tiered }) {
		d.conclude(
			"Keep the disks until gregor tiered check finds no missing segment. They may have the last copy of records that the remote store has lost.")
	}
	return d.outcome, err
}

func (d *decommission) say(format string, args ...any) {
	if d.options.Say != nil {
		d.options.Say(fmt.Sprintf(format, args...))
	}
}

func (d *decommission) conclude(format string, args ...any) {
	d.outcome.Summary = append(d.outcome.Summary, fmt.Sprintf(format, args...))
}

func (d *decommission) emptyDirectory(ctx context.Context) error {
	err := d.empty(ctx)
	if err == nil && !d.dir.offline {
		err = d.timing.checkTrash(ctx, d.client, d.task.Nodes, d.dir)
	}
	if err != nil {
		return err
	}
	d.conclude("The log directory %s of broker %d has no replicas.", d.dir.entry, d.dir.broker)
	d.outcome.Summary = append(d.outcome.Summary, d.dir.advice()...)
	return nil
}

// removeNodes empties the nodes, removes them from the quorum, and unregisters them. It starts over
// if the nodes have received new replicas. That can happen because a broker that is down cannot be
// cordoned.
func (d *decommission) removeNodes(ctx context.Context, p *Preview) error {
	for {
		err := d.empty(ctx)
		if err != nil {
			return err
		}
		// Check again whether the leaving nodes hold logs of topics in the trash. A topic may have
		// been deleted during the decommission, before its replicas were moved.
		err = d.timing.checkTrash(ctx, d.client, d.task.Nodes, d.dir)
		if err != nil {
			return err
		}
		err = d.removeVoters(ctx)
		if err != nil {
			return err
		}
		done, err := d.unregisterStopped(ctx, p)
		if err != nil || done {
			return err
		}
	}
}

// empty cordons the leaving brokers or directory, and moves replicas away until none are left.
func (d *decommission) empty(ctx context.Context) error {
	for {
		d.rounds++
		if d.rounds > maxRounds {
			return fmt.Errorf(
				"%s still has replicas after they were moved away %d times; stop what creates topics or reassigns partitions, "+
					"and run the same command again", named("broker", d.task.Nodes), maxRounds)
		}
		err := d.cordonRunning(ctx)
		if err != nil {
			return err
		}
		result, err := run.Execute(ctx, d.client, d.goal, d.options)
		d.add(result)
		if (isRefused(err) || errors.Is(err, run.ErrBusy)) && d.outcome.Moves == 0 {
			d.takeCordonsBack(ctx)
		}
		if err != nil {
			return err
		}
		if result.Withheld != "" {
			return refuse("%s", result.Withheld)
		}
		err = d.cordonRunning(ctx)
		if err != nil {
			return err
		}
		empty, err := d.staysEmpty(ctx)
		if err != nil || empty {
			return err
		}
	}
}

func (d *decommission) add(r run.Result) {
	sum := &d.outcome.Result
	sum.Moves += r.Moves
	sum.Copies += r.Copies
	sum.Bytes += r.Bytes
	sum.Elections += r.Elections
	sum.Cancelled += r.Cancelled
	sum.Notes = r.Notes
	if r.Cluster != nil {
		sum.Cluster = r.Cluster
	}
}

// cordonRunning cordons the leaving brokers or directory, skipping brokers that are down. It is
// called again after the replicas have moved, because a broker may have come back. A concurrent
// decommission may also have removed the cordon when it gave up.
func (d *decommission) cordonRunning(ctx context.Context) error {
	return d.timing.retry(ctx, "set the cordon", func() error {
		m, err := readMembers(ctx, d.client)
		if err != nil || !CanCordon(m.features) {
			return err
		}
		for _, id := range d.task.Nodes {
			if !m.nodes[id].serves {
				continue
			}
			entry := ""
			what := fmt.Sprintf("Broker %d", id)
			if d.dir != nil {
				entry = d.dir.entry
				what = "The log directory " + entry
			}
			changed, err := cordon(ctx, d.client(id), id, entry)
			if err != nil {
				return fmt.Errorf("broker %d: %w", id, err)
			}
			if changed && !slices.Contains(d.cordoned, id) {
				d.cordoned = append(d.cordoned, id)
				d.say("%s is cordoned, so it gets no new replicas.", what)
			}
		}
		return nil
	})
}

// takeCordonsBack removes the cordons that this decommission has set. It is called if the
// decommission cannot go ahead, for example because gregor balance is already moving replicas.
func (d *decommission) takeCordonsBack(ctx context.Context) {
	for _, id := range d.cordoned {
		said, err := takeCordonBack(ctx, d.client, id, d.task.LogDir)
		if err != nil {
			said = fmt.Sprintf("The cordon of broker %d stays: %v.", id, err)
		}
		d.say("%s", said)
	}
}

// staysEmpty reports whether the leaving brokers or directory have no replicas, both now and after
// a pause. One check is not enough: the controller learns of a cordon only with the next heartbeat,
// and the responding broker may have stale metadata.
func (d *decommission) staysEmpty(ctx context.Context) (bool, error) {
	left, err := d.replicasLeft(ctx)
	if err != nil {
		return false, err
	}
	err = d.timing.pause(ctx)
	if err != nil || left > 0 {
		return false, err
	}
	left, err = d.replicasLeft(ctx)
	return err == nil && left == 0, err
}

// replicasLeft counts the partitions that still have a replica on the leaving brokers or directory.
// A replica counts even if a running reassignment is about to remove it.
func (d *decommission) replicasLeft(ctx context.Context) (left int, err error) {
	err = d.timing.retry(ctx, "count the replicas that are left", func() error {
		if d.dir != nil && !d.dir.offline {
			left, err = d.dir.countLogs(ctx, d.client)
			return err
		}
		// Do not apply requestTimeout, because the metadata of all topics may take longer to
		// arrive.
		resp, err := request.AllMetadata(ctx, d.client(run.AnyBroker))
		if err != nil {
			return err
		}
		left = 0
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				replicas := p.Replicas
				if d.dir != nil {
					replicas = p.OfflineReplicas
				}
				if slices.ContainsFunc(replicas, func(id int32) bool { return slices.Contains(d.task.Nodes, id) }) {
					left++
				}
			}
		}
		return nil
	})
	return left, err
}

// Cancel cancels the moves of any balancing run, and removes the cordon that Execute set for the
// task. Completed moves are not reverted, and a removed voter is not added again. say may be nil.
func Cancel(ctx context.Context, client run.Client, t Task, say func(string)) (run.Result, error) {
	t, err := t.validated()
	if err != nil {
		return run.Result{}, err
	}
	m, err := awaitMembers(ctx, client, previewTiming)
	if err != nil {
		return run.Result{}, err
	}
	err = m.checkPermissions()
	if err != nil {
		return run.Result{}, err
	}
	// Remove the cordon first. A move between directories cannot be cancelled while its source
	// directory is cordoned.
	var errs []error
	for _, id := range t.Nodes {
		said := fmt.Sprintf("Broker %d does not run. If it is cordoned, cancel again when it is back.", id)
		switch {
		case m.nodes[id].serves:
			said, err = takeCordonBack(ctx, client, id, t.LogDir)
			errs = append(errs, err)
		case !m.nodes[id].registered:
			said = fmt.Sprintf("Node %d is not a registered broker, so it has no cordon.", id)
		case t.LogDir == "" && m.forgetCordon(ctx, client, id) == nil:
			said = fmt.Sprintf("Broker %d does not run. It gets new replicas again when it is back.", id)
		}
		if say != nil && said != "" {
			say(said)
		}
	}
	result, err := run.Cancel(ctx, client, say)
	return result, errors.Join(append(errs, err)...)
}

// takeCordonBack removes the cordon that Execute set on logDir, or on all of the broker's
// directories if logDir is empty. It returns a message for the operator.
func takeCordonBack(ctx context.Context, client run.Client, id int32, logDir string) (said string, err error) {
	what := fmt.Sprintf("Broker %d", id)
	if logDir != "" {
		what = fmt.Sprintf("The log directory %s of broker %d", logDir, id)
	}
	err = previewTiming.retry(ctx, fmt.Sprintf("uncordon broker %d", id), func() error {
		s, err := readSettings(ctx, client(id), id)
		if err != nil {
			return err
		}
		dirs := slices.Compact(slices.Sorted(slices.Values(append(s.logDirs(), s.cordoned()...))))
		if logDir != "" {
			dirs = entriesFor(dirs, logDir)
		}
		ours := s.marked(dirs)
		switch {
		case len(ours) > 0:
			said = what + " gets new replicas again."
		case slices.ContainsFunc(dirs, func(dir string) bool { return slices.Contains(s.cordoned(), dir) }):
			said = fmt.Sprintf("%s keeps a cordon that no decommission has set. To remove it: %s", what, UncordonCommand(id))
		default:
			said = what + " is not cordoned."
		}
		return alter(ctx, client(id), id, s.uncordoning(ours))
	})
	if err != nil {
		return "", err
	}
	return said, nil
}
