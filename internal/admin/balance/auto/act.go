package auto

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/admin/balance/auto/policy"
	"gregor/internal/admin/balance/plan"
	"gregor/internal/admin/balance/run"
	"gregor/internal/auth/acl"
	"gregor/internal/auth/audit"
	"gregor/internal/metadata"
)

// objection is an error that says why automatic balancing must not start any more replica moves.
type objection string

func (o objection) Error() string { return string(o) }

const turnedOff = objection(EnableKey + " was turned off")

var errNoRoom = errors.New("it has no replica that another disk can take; add disks or brokers, lower the retention, or delete other files")

// act performs the action that the balancing policy has chosen. It logs the outcome, and reports it
// back to the policy.
func (w *worker) act(d policy.Decision) {
	result, err := w.execute(d)
	if w.ctx.Err() != nil {
		return
	}
	log := w.o.Logger.With("action", string(d.Action))
	outcome := policy.Done
	failure := ""
	switch {
	case err == nil:
		log.Info("automatic balancing has finished",
			"partitions", result.Moves, "copied_replicas", result.Copies, "copied_bytes", result.Bytes)
	case errors.As(err, new(objection)) || errors.Is(err, run.ErrBusy):
		outcome = policy.Interrupted
		failure = err.Error()
		if failure != w.lastFailure[d.Action] {
			log.Info("automatic balancing starts no more moves", "reason", failure)
		}
	case errors.Is(err, run.ErrCancelled):
		outcome = policy.Cancelled
		log.Info("automatic balancing has stopped", "reason", err.Error())
	case errors.Is(err, errNoRoom) && !d.Urgent:
		outcome = policy.Deferred
		failure = err.Error()
		if failure != w.lastFailure[d.Action] {
			log.Info("automatic balancing moves nothing", "reason", d.Reason+", but "+failure)
		}
	default:
		outcome = policy.Failed
		failure = d.Reason + ": " + err.Error()
		if failure != w.lastFailure[d.Action] {
			log.Warn("automatic balancing cannot do its work, and tries again later", "reason", d.Reason, "error", err.Error())
		}
	}
	w.lastFailure[d.Action] = failure
	if d.Action == policy.CleanUp && outcome == policy.Done {
		w.cleanedUp = w.leftovers
	}
	settings := w.settings()
	w.withPolicy(func(p *policy.Policy, _ *metadata.Image) { p.Finished(w.nowMs(), settings, d, outcome, failure) })
}

// execute plans and performs the replica moves that the balancing policy has asked for. It returns
// an error if the moves fail, or if they succeed but the original problem remains.
func (w *worker) execute(d policy.Decision) (run.Result, error) {
	g, err := w.prepare(d)
	if err != nil {
		return run.Result{}, err
	}
	o := runOptions(w.o.Live.Load())
	o.Say = func(text string) { w.o.Logger.Info("automatic balancing reports", "note", text) }
	o.Allow = func(c *plan.Cluster) error { return w.allow(d, c) }
	announced := false
	var notes []string
	o.Planned = func(_ *plan.Cluster, p *plan.Plan) {
		notes = p.Notes
		if !announced && (len(p.Moves) > 0 || d.Action == policy.CleanUp) {
			announced = true
			if len(p.Moves) > 0 {
				// w.lastFailure keeps the same error from being logged again and again. This
				// attempt has got as far as moving replicas, so clear it. The next error is then
				// logged even if it equals the previous one.
				delete(w.lastFailure, d.Action)
			}
			w.announce(d, p)
		}
	}
	result, err := run.Execute(w.ctx, w.client, g.Goal, o)
	switch {
	case err != nil:
	case result.Withheld != "":
		err = errors.New(result.Withheld)
	case g.left != nil:
		err = g.left
	case d.Action == policy.Relieve && result.Moves == 0:
		err = errNoRoom
		if slices.ContainsFunc(result.Cluster.Topics, func(t plan.Topic) bool { return t.Differences != nil }) {
			err = fmt.Errorf("%w. %s", errNoRoom, strings.Join(notes, " "))
		}
	case d.Action == policy.Fill && result.Moves == 0 && hasEmptyBroker(result.Cluster, d.Brokers):
		err = errors.New("no replica can move there; cordon the broker if it is to stay empty. " + strings.Join(notes, " "))
	}
	return result, err
}

func hasEmptyBroker(c *plan.Cluster, ids []int32) bool {
	return slices.ContainsFunc(plan.Loads(c), func(l plan.Load) bool { return l.Replicas == 0 && slices.Contains(ids, l.Broker) })
}

// allow implements run.Options.Allow. It returns an error to keep a running rebalance from starting
// more replica moves. It does so if the balancing policy no longer permits the decision d, or if
// more than one broker is down.
func (w *worker) allow(d policy.Decision, c *plan.Cluster) error {
	reason := turnedOff
	w.withPolicy(func(p *policy.Policy, _ *metadata.Image) { reason = objection(p.Objection(d)) })
	if reason != "" {
		return reason
	}
	down := 0
	for _, b := range c.Brokers {
		if b.Down {
			down++
		}
	}
	if down > 1 {
		return objection("more than one broker is down")
	}
	return nil
}

// announce writes a decision to the server log and the audit log. The resulting requests are
// audited separately by the brokers that receive them.
func (w *worker) announce(d policy.Decision, p *plan.Plan) {
	w.o.Logger.Info("automatic balancing begins", "action", string(d.Action), "reason", d.Reason,
		"partitions", len(p.Moves), "replicas_to_copy", p.Copies, "bytes_to_copy", p.Bytes)
	if w.o.Audit == nil {
		return
	}
	values := map[string]string{"action": string(d.Action), "partitions": strconv.Itoa(len(p.Moves))}
	w.o.Audit.Change(audit.Event{
		Request:   "AutomaticBalancing",
		Automatic: true,
		Reason:    d.Reason,
		Resources: []audit.Resource{{Type: "cluster", Name: acl.ClusterName, Values: values, Result: audit.Success}},
	}, false)
}
