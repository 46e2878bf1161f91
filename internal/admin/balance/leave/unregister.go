package leave

import (
	"context"
	"fmt"
	"slices"
	"time"

	"gregor/internal/admin/balance/run"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// observerDelay is how long a controller may take to start fetching as an observer after its
// removal from the voters.
const observerDelay = 10 * time.Second

// unregisterStopped unregisters the nodes that have stopped, and adds the final messages for the
// user to d.outcome. It returns false if the nodes have received new replicas.
func (d *decommission) unregisterStopped(ctx context.Context, p *Preview) (done bool, err error) {
	m, running, empty, err := d.awaitStop(ctx)
	if err != nil || !empty {
		return false, err
	}
	for _, id := range d.task.Nodes {
		if !slices.Contains(running, id) && !slices.Contains(d.outcome.Removed, id) {
			err = d.unregister(ctx, m, id, p)
			if err != nil {
				return false, err
			}
		}
	}
	if len(running) < len(d.task.Nodes) {
		empty, err = d.staysEmpty(ctx)
		if err != nil || !empty {
			return false, err
		}
	}
	for _, id := range running {
		d.conclude("Node %d has no replicas and does not vote. It may be stopped now. Then run the same command again, to unregister it.",
			id)
	}
	d.outcome.MayStop = running
	d.outcome.Removed = slices.DeleteFunc(d.outcome.Removed, func(id int32) bool { return slices.Contains(running, id) })
	return true, nil
}

// awaitStop returns which of the nodes to decommission are still running. If Task.AwaitStop is set,
// it polls until all have stopped. It returns early if the nodes receive new replicas, which can
// happen if the cluster cannot cordon them.
func (d *decommission) awaitStop(ctx context.Context) (m *members, running []int32, empty bool, err error) {
	announced := false
	for {
		m, running, err = d.findRunning(ctx)
		if err != nil {
			return nil, nil, false, err
		}
		left, err := d.replicasLeft(ctx)
		if err != nil {
			return nil, nil, false, err
		}
		if left > 0 && announced && len(running) > 0 {
			d.say("Do not stop %s now: there are new replicas to move.", named("node", running))
		}
		if left > 0 || len(running) == 0 || !d.task.AwaitStop {
			return m, running, left == 0, nil
		}
		if !announced {
			d.say("No replica and no vote is left. You may stop %s now; waiting for that.", named("node", running))
			announced = true
		}
		err = d.timing.pause(ctx)
		if err != nil {
			return nil, nil, false, err
		}
	}
}

// findRunning returns the decommissioned nodes that are still running, and the latest state of the
// cluster's members.
//
// Fencing alone does not show whether a broker runs: a starting broker is fenced, and Apache Kafka
// leaves a killed one unfenced until its session expires. So these rules apply:
//   - A node is running if it responds as a broker, or fetches the metadata log during this call.
//   - A node is stopped if it is fenced or unregistered, and has not fetched for a while.
//   - A node whose state is still unclear at the timeout counts as running.
//
// A node that is merely cut off from the cluster counts as stopped. This is safe, because the node
// has no replicas and no vote.
func (d *decommission) findRunning(ctx context.Context) (m *members, running []int32, err error) {
	began := time.Now()
	var first *members
	for {
		m, err = awaitMembers(ctx, d.client, d.timing)
		if err != nil {
			return nil, nil, err
		}
		if first == nil {
			first = m
		}
		var doubtful []int32
		running = nil
		for _, id := range d.task.Nodes {
			n := m.nodes[id]
			switch {
			case n.serves && d.answers(ctx, id), m.fetches(id) && n.lastFetchMs > first.nodes[id].lastFetchMs:
				running = append(running, id)
			case n.serves, m.fetches(id), !n.registered && !n.observes && time.Since(d.votedUntil[id]) < observerDelay:
				doubtful = append(doubtful, id)
			}
		}
		if len(doubtful) == 0 || time.Since(began) > d.timing.timeout {
			return m, slices.Sorted(slices.Values(append(running, doubtful...))), nil
		}
		err = d.timing.pause(ctx)
		if err != nil {
			return nil, nil, err
		}
	}
}

func (d *decommission) answers(ctx context.Context, id int32) bool {
	_, err := kmsg.NewPtrDescribeClusterRequest().RequestWith(ctx, withTimeout(d.client(id)))
	return err == nil
}

// unregister removes a stopped node from the cluster. p is the original plan of the decommission.
//
// It lifts the cordon that the decommission has set. It keeps the node's other dynamic settings,
// such as key stores, logins and retention, in case the node comes back.
func (d *decommission) unregister(ctx context.Context, m *members, id int32, p *Preview) error {
	to := d.client(run.AnyBroker)
	wasBroker := slices.Contains(p.goal.Empty, id)
	cordonStays := false
	if CanCordon(m.features) && (wasBroker || m.nodes[id].registered) {
		err := d.timing.retry(ctx, fmt.Sprintf("remove the cordon of broker %d", id), func() error {
			return m.forgetCordon(ctx, d.client, id)
		})
		cordonStays = IsFinal(err)
		if err != nil && !cordonStays {
			return err
		}
	}
	removed := false
	if m.offers(kmsg.UnregisterBroker) && (m.nodes[id].registered || !m.listsFenced()) {
		err := d.timing.retry(ctx, fmt.Sprintf("unregister broker %d", id), func() (err error) {
			removed, err = Unregister(ctx, to, id)
			return err
		})
		if err != nil {
			return err
		}
	}
	if m.offers(kmsg.UnregisterController) {
		err := d.timing.retry(ctx, fmt.Sprintf("unregister controller %d", id), func() error {
			was, err := unregisterController(ctx, to, id)
			removed = removed || was
			return err
		})
		if err != nil {
			return err
		}
	}
	before, wasMember := p.members.nodes[id]
	switch {
	case removed || wasBroker || before.votes:
		d.conclude("Node %d has been removed from the cluster. Keep it from starting: it would join again as a new node.", id)
	case wasMember || d.task.IfPresent:
		d.conclude("Node %d is not part of the cluster, so there is nothing to do.", id)
	default:
		return m.unknown(id)
	}
	if cordonStays {
		d.conclude("Its cordon stays, if it has one. If a later broker %d starts cordoned, run: %s", id, UncordonCommand(id))
	}
	d.outcome.Removed = append(d.outcome.Removed, id)
	return nil
}

// Unregister removes the registration of a broker, and reports whether the broker was registered.
// The caller must have checked that the broker has no replicas.
func Unregister(ctx context.Context, to kmsg.Requestor, id int32) (was bool, err error) {
	resp, err := (&kmsg.UnregisterBrokerRequest{BrokerID: id}).RequestWith(ctx, withTimeout(to))
	if err != nil || resp.ErrorCode == kerr.BrokerIDNotRegistered.Code {
		return false, err
	}
	return resp.ErrorCode == 0, answer("Alter", resp.ErrorCode, resp.ErrorMessage)
}

// unregisterController removes the registration of a controller (KIP-1312), which would otherwise
// block feature upgrades. It does nothing if metadata.version is too old for this request.
func unregisterController(ctx context.Context, to kmsg.Requestor, id int32) (was bool, err error) {
	resp, err := (&kmsg.UnregisterControllerRequest{ControllerID: id}).RequestWith(ctx, withTimeout(to))
	if err != nil || resp.ErrorCode == kerr.ControllerIDNotRegistered.Code || resp.ErrorCode == kerr.UnsupportedVersion.Code {
		return false, err
	}
	return resp.ErrorCode == 0, answer("Alter", resp.ErrorCode, resp.ErrorMessage)
}
