package policy

import (
	"fmt"
	"maps"
	"slices"
)

// Outcome is how an action has ended.
type Outcome int

// The outcomes.
const (
	Done        Outcome = iota
	Interrupted         // An Objection or another run stopped the action.
	Cancelled           // An operator cancelled the moves.
	Failed              // The action was refused, failed, or did only part of its work.
	Deferred            // Like Failed, but the work is not urgent, so no problem is reported.
)

// These are the pauses before an action is repeated, in multiples of Settings.IntervalMs.
const (
	pauseAfterDone   = 10
	pauseAfterCancel = 120
)

// task identifies a piece of work across repeated attempts.
type task struct {
	action Action
	broker int32 // broker is the dead broker if action is Replace.
}

func (d Decision) task() task {
	if d.Action == Replace {
		return task{Replace, d.Brokers[0]}
	}
	return task{action: d.Action}
}

func (t task) String() string {
	if t.action == Replace {
		return fmt.Sprintf("%s broker %d", t.action, t.broker)
	}
	return string(t.action)
}

// attempt records the result of the last attempt at a task.
type attempt struct {
	retryMs  int64
	pause    string // pause explains why the task waits until retryMs.
	failure  string // failure is the problem to report to the operator, if any.
	failures int    // failures counts consecutive failures.
	reason   string // reason is the Reason of the failed decision.
	urgent   bool   // urgent is the Urgent flag of the failed decision.
}

func (a *attempt) hasFailed() bool { return a != nil && a.failures > 0 }

// delays reports whether decision d must wait because the last attempt was too recent. A failed
// attempt delays only an identical decision, so that the failure to free space on one disk does not
// delay work on another disk.
func (a *attempt) delays(nowMs int64, d Decision) bool {
	if a.hasFailed() && (a.reason != d.Reason || a.urgent != d.Urgent) {
		return false
	}
	return a != nil && nowMs < a.retryMs
}

// Objection returns the reason why a running balancing action must start no more moves, or "" if it
// may continue.
func (p *Policy) Objection(d Decision) string {
	if down := p.down(); len(down) > 1 {
		return brokerNames(down) + " are down"
	}
	if p.Responsible() != p.self {
		return "this broker is no longer responsible for it"
	}
	for _, b := range p.brokers {
		changed := b.sinceMs > d.atMs
		switch {
		case changed && d.Action == Replace && b.ID == d.Brokers[0]:
			return fmt.Sprintf("broker %d is back, or was unregistered", b.ID)
		case changed && b.Down && b.Replicas > 0:
			return fmt.Sprintf("broker %d has gone down", b.ID)
		}
	}
	return ""
}

// Finished records the outcome of an action, and schedules the next attempt. If the outcome is
// Failed, failure is the cause, and Decision.Blocked reports it to the operator.
func (p *Policy) Finished(nowMs int64, s Settings, d Decision, outcome Outcome, failure string) {
	unsuccessful := outcome == Failed || outcome == Deferred
	if d.Action == Fill {
		p.filled(d.Brokers, outcome)
	}
	if d.Action == Relieve && !unsuccessful {
		// Record the move here, because the metadata shows no reassignment for a move within a
		// broker.
		p.movedMs = nowMs
	}
	next := &attempt{}
	switch {
	case outcome == Interrupted:
		p.reassignedMs = nowMs // Wait for a stable cluster again: an operator may be moving replicas.
		return
	case unsuccessful:
		if outcome == Failed {
			next.failure = failure
		}
		next.reason = d.Reason
		next.urgent = d.Urgent
		next.failures = 1
		if last := p.attempts[d.task()]; last != nil {
			next.failures += last.failures
		}
		next.retryMs = nowMs + doubled(s.IntervalMs, next.failures)
		next.pause = "the last attempt has failed"
	case d.Action == Fill:
		// Do not pause, so that another new broker can get its replicas promptly.
		next = nil
	case outcome == Cancelled:
		next.retryMs = nowMs + pauseAfterCancel*s.IntervalMs
		next.pause = fmt.Sprintf(
			"somebody has cancelled the moves, so they begin again only after %s; balance.auto.enable=false prevents that",
			formatMs(pauseAfterCancel*s.IntervalMs))
	case d.Action == Replace:
		next = nil
	default:
		next.retryMs = nowMs + pauseAfterDone*s.IntervalMs
		next.pause = fmt.Sprintf("the last run was less than %s ago", formatMs(pauseAfterDone*s.IntervalMs))
	}
	if next == nil {
		delete(p.attempts, d.task())
		return
	}
	p.attempts[d.task()] = next
}

func (p *Policy) filled(ids []int32, outcome Outcome) {
	for _, id := range ids {
		b := p.broker(id)
		if b == nil {
			continue
		}
		unfinished := outcome != Done && outcome != Cancelled
		if unfinished && b.State != Filling {
			// No replicas are being moved to b, so there is nothing to continue. Either the moves
			// never began, or the balancer on another broker has since ended them.
			continue
		}
		// If a balancing run stops early, it may cancel its moves to broker b. Policy.observe
		// mistakes that for an operator emptying b, so set both flags from the run's real outcome.
		b.needsFilling = unfinished
		b.leaveAlone = outcome == Cancelled
	}
}

// retrySoon lets all failed actions be retried without waiting for their backoff. The state of the
// brokers has changed, which may have removed the cause of the failures.
func (p *Policy) retrySoon() {
	for _, a := range p.attempts {
		if a.hasFailed() {
			a.retryMs = 0
		}
	}
}

// forgetAttemptsExcept cleans up after balancing tasks that are no longer needed. It forgets the
// last attempt of such a task if the attempt failed, or if the task was to replace a dead broker.
//
// It keeps the other attempts, so that the minimum pause between two runs still applies if the task
// comes back. For example, a disk may fill up again right after replicas were moved off it.
func (p *Policy) forgetAttemptsExcept(needed []work) {
	maps.DeleteFunc(p.attempts, func(t task, a *attempt) bool {
		isNeeded := slices.ContainsFunc(needed, func(w work) bool { return w.task() == t })
		return !isNeeded && (a.hasFailed() || t.action == Replace)
	})
}

func (p *Policy) failures() map[string]string {
	failures := map[string]string{}
	for t, a := range p.attempts {
		if a.failure != "" {
			failures[t.String()] = a.failure
		}
	}
	return failures
}
