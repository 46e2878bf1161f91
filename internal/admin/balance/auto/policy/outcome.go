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
	Interrupted         // an Objection or another run has ended it
	Cancelled           // an operator has taken its moves back
	Failed              // it was refused, has failed, or has left a part of its work
)

// The pauses after an action, in intervals.
const (
	pauseAfterDone   = 10
	pauseAfterCancel = 120
)

// task names work for as long as the cluster needs it.
type task struct {
	action Action
	broker int32 // for Replace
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

// attempt is what is known of the last try at a task.
type attempt struct {
	retryMs  int64
	pause    string // why it waits until then
	failure  string // what the operator must know; may be ""
	failures int    // in a row
	reason   string // of the decision that has failed
	urgent   bool   // likewise
}

func (a *attempt) hasFailed() bool { return a != nil && a.failures > 0 }

// holdsUp reports whether the pause after an attempt keeps a decision waiting. A failure holds up only the same work: a disk that
// cannot be relieved must not keep the next one waiting.
func (a *attempt) holdsUp(nowMs int64, d Decision) bool {
	if a.hasFailed() && (a.reason != d.Reason || a.urgent != d.Urgent) {
		return false
	}
	return a != nil && nowMs < a.retryMs
}

// Objection returns why an action that has begun must start no more moves, or "".
func (p *Policy) Objection(d Decision) string {
	if down := p.down(); len(down) > 1 {
		return name(down) + " are down"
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

// Finished takes the end of an action. failure is the cause of the outcome Failed, if that is a problem for the operator.
func (p *Policy) Finished(nowMs int64, s Settings, d Decision, outcome Outcome, failure string) {
	if d.Action == Fill {
		p.filled(d.Brokers, outcome)
	}
	if d.Action == Relieve && outcome != Failed {
		p.movedMs = nowMs // the metadata shows no reassignment for a move between the disks of a broker
	}
	next := &attempt{}
	switch {
	case outcome == Interrupted:
		p.reassignedMs = nowMs // the cause may be the run of an operator
		return
	case outcome == Failed:
		next.failure = failure
		next.reason = d.Reason
		next.urgent = d.Urgent
		next.failures = 1
		if last := p.attempts[d.task()]; last != nil {
			next.failures += last.failures
		}
		next.retryMs = nowMs + doubled(s.IntervalMs, next.failures)
		next.pause = "the last attempt has failed"
	case d.Action == Fill:
		next = nil // the next new broker need not wait
	case outcome == Cancelled:
		next.retryMs = nowMs + pauseAfterCancel*s.IntervalMs
		next.pause = fmt.Sprintf("somebody has cancelled the moves, so they begin again only after %s; balance.auto.enable=false prevents that",
			span(pauseAfterCancel*s.IntervalMs))
	case d.Action == Replace:
		next = nil
	default:
		next.retryMs = nowMs + pauseAfterDone*s.IntervalMs
		next.pause = fmt.Sprintf("the last run was less than %s ago", span(pauseAfterDone*s.IntervalMs))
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
		unfinished := outcome == Interrupted || outcome == Failed
		if unfinished && b.State != Filling {
			continue // the run has not begun, or another broker has ended the filling since
		}
		// A run that does not reach its end may take its own moves back. That is no wish of an operator.
		b.needsFilling = unfinished
		b.leaveAlone = outcome == Cancelled
	}
}

// retrySoon ends the pauses after failures, because a change of the brokers may have removed their cause.
func (p *Policy) retrySoon() {
	for _, a := range p.attempts {
		if a.hasFailed() {
			a.retryMs = 0
		}
	}
}

// forgetAttemptsExcept forgets the failures of work that is no longer needed. Other pauses stay: a disk that is nearly full again at
// once must still wait.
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
