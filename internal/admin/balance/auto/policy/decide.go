package policy

import (
	"fmt"
	"slices"

	"gregor/internal/base/backoff"
	"gregor/internal/base/words"
)

// Action is what automatic balancing can do.
type Action string

// The actions, the most urgent first.
const (
	None    Action = ""
	Replace Action = "replace" // Replace recreates the replicas of a dead broker.
	Relieve Action = "relieve" // Relieve moves replicas off nearly full disks.
	Fill    Action = "fill"    // Fill moves replicas to new brokers.
	CleanUp Action = "clean up"
)

// Survey contains the results of querying all running brokers.
type Survey struct {
	FullDirs []string // FullDirs lists nearly full directories, such as "/data of broker 2".
	// Urgent is set if a directory is so full that a failure to move replicas off it must be
	// reported as a problem.
	Urgent bool
	// Leftovers is set if a rebalance has left replication throttles or its gregor.balance.*
	// settings in the cluster.
	Leftovers bool
	// Obstacle explains why a running broker could not be surveyed. It is empty if all were
	// surveyed.
	Obstacle string
}

// Decision is an action with its reason, or the reason why there is none.
type Decision struct {
	Action  Action
	Brokers []int32 // Brokers lists the brokers to fill, or the single broker to replace.
	// Urgent is true if the action moves replicas off a disk with less than 10% of free space. If
	// no other disk has room for them, that is reported as a problem.
	Urgent bool
	// Reason explains the action. If Action is None, Reason explains why needed work must wait, or
	// is empty. The text stays the same as long as its cause does.
	Reason string
	// Blocked describes the problems that only the operator can solve. Each key names what is
	// blocked, such as "replace broker 3".
	Blocked map[string]string

	atMs int64
}

// work is a balancing action that is needed, but may have to wait.
type work struct {
	Decision
	// waitsFor explains why this particular action must wait. If it is empty, only the cluster-wide
	// conditions in whyWait can delay the action.
	waitsFor string
}

// Decide returns the balancing action to take now, but does not start it. It also forgets earlier
// attempts at actions that are no longer needed.
func (p *Policy) Decide(nowMs int64, s Settings, survey Survey) Decision {
	if p.Responsible() != p.self {
		return Decision{}
	}
	needed := slices.Concat(p.replacements(nowMs, s), relief(survey), p.fills(nowMs, s), cleanup(survey), p.leftEmpty())
	p.forgetAttemptsExcept(needed)
	d := Decision{Blocked: p.failures()}
	if survey.Obstacle != "" {
		d.Blocked["brokers"] = survey.Obstacle
	}
	if down := p.down(); len(down) > 1 {
		d.Reason = fmt.Sprintf(
			"%s are down, and nothing is moved while more than one is; start them, or remove them with gregor decommission",
			brokerNames(down))
		if slices.ContainsFunc(needed, func(w work) bool { return w.waitsFor == "" }) {
			d.Blocked["brokers"] = d.Reason
		}
		return d
	}
	for _, w := range needed {
		wait := p.whyWait(nowMs, s, survey, w)
		if wait == "" {
			w.Blocked = d.Blocked
			w.atMs = nowMs
			return w.Decision
		}
		// Report why the action has to wait, with two exceptions:
		//   - The action has failed before. That failure is already in the log.
		//   - The action removes leftover replication throttles. Most throttles turn out to belong
		//     to a rebalance that is still running, and that will remove them itself.
		if d.Reason == "" && w.Action != CleanUp && !p.attempts[w.task()].hasFailed() {
			d.Reason = w.Reason + ", but " + wait
		}
	}
	return d
}

// whyWait returns why work cannot begin now, or "".
func (p *Policy) whyWait(nowMs int64, s Settings, survey Survey, w work) string {
	stableMs := s.IntervalMs
	if w.Action == Replace {
		stableMs = min(stableMs, s.DeadBrokerMs)
	}
	last := p.attempts[w.task()]
	switch {
	case w.waitsFor != "":
		return w.waitsFor
	case last.delays(nowMs, w.Decision):
		return last.pause
	case survey.Obstacle != "":
		return survey.Obstacle
	// Replacing a dead broker does not wait for running reassignments, because a reassignment to
	// that broker never ends.
	case p.moving && w.Action != Replace:
		return "partitions are being reassigned"
	case w.Action == Relieve && p.movedMs > 0 && nowMs-p.movedMs-s.IntervalMs < s.DeleteDelayMs:
		// After replicas have moved off a full disk, their old files remain for a while, and the
		// disk still looks full. Wait, so that no more replicas are moved than necessary.
		return "the old copies of the replicas that have moved must first be deleted (log.segment.delete.delay.ms)"
	case nowMs-max(p.changedMs, p.reassignedMs) < stableMs:
		return "brokers, controller and reassignments must first stay unchanged for " + formatMs(stableMs)
	}
	return ""
}

func (p *Policy) replacements(nowMs int64, s Settings) (needed []work) {
	for _, b := range p.brokers {
		if !b.Down || b.Replicas == 0 {
			continue
		}
		w := work{Decision: Decision{Action: Replace, Brokers: []int32{b.ID}}}
		if b.isDead(nowMs, s) {
			w.Reason = fmt.Sprintf("broker %d has been down for %s (balance.auto.dead.broker.ms)", b.ID, formatMs(s.DeadBrokerMs))
		} else {
			w.Reason = fmt.Sprintf("broker %d is down", b.ID)
			w.waitsFor = fmt.Sprintf("its replicas are replaced only after %s (balance.auto.dead.broker.ms)", formatMs(s.DeadBrokerMs))
		}
		needed = append(needed, w)
	}
	return needed
}

func (b *broker) isDead(nowMs int64, s Settings) bool {
	return b.Down && nowMs-b.sinceMs >= s.DeadBrokerMs
}

func relief(survey Survey) []work {
	if len(survey.FullDirs) == 0 {
		return nil
	}
	reason := "a disk is nearly full (" + words.Some(survey.FullDirs, 10) + ")"
	return []work{{Decision: Decision{Action: Relieve, Reason: reason, Urgent: survey.Urgent}}}
}

// fills returns the actions that move replicas onto empty brokers. A single action covers all
// brokers that can be filled now, so that no replica is copied twice.
//
// If a broker is empty because it was down for too long and its replicas were moved away, it must
// first stay up for a while. The result ends with one postponed action for each such broker.
func (p *Policy) fills(nowMs int64, s Settings) []work {
	var ready []int32
	var later []work
	for _, b := range p.brokers {
		if !b.needsFilling || b.Down || b.Cordoned {
			continue
		}
		if b.replacements == 0 {
			ready = append(ready, b.ID)
			continue
		}
		provenMs := doubled(s.DeadBrokerMs, b.replacements-1)
		if nowMs-b.sinceMs >= provenMs {
			ready = append(ready, b.ID)
			continue
		}
		reason := fmt.Sprintf("broker %d is back after its replicas were replaced", b.ID)
		later = append(later, work{Decision{Action: Fill, Reason: reason}, "it must first stay up for " + formatMs(provenMs)})
	}
	if len(ready) == 0 {
		return later
	}
	w := work{Decision: Decision{Action: Fill, Brokers: ready, Reason: brokerNames(ready) + " had no replicas, and can take a share"}}
	for _, b := range p.brokers {
		if b.Down && b.Replicas > 0 && !b.isDead(nowMs, s) {
			w.waitsFor = fmt.Sprintf("broker %d is down, and may be restarting", b.ID)
		}
	}
	return append([]work{w}, later...)
}

// leftEmpty returns a dummy work item for each broker that is deliberately left without replicas.
// The item never runs. It only causes a log message that explains why the broker gets no replicas.
// That helps when a new broker has inherited balance.auto.state=emptied from an earlier broker with
// the same id.
func (p *Policy) leftEmpty() (never []work) {
	const why = "they were moved away on purpose, or its filling was cancelled (balance.auto.state=emptied); gregor balance fills it"
	for _, b := range p.brokers {
		if b.leaveAlone && b.Replicas == 0 && !b.Down && !b.Cordoned {
			never = append(never, work{Decision{Reason: fmt.Sprintf("broker %d has no replicas", b.ID)}, why})
		}
	}
	return never
}

func cleanup(survey Survey) []work {
	if !survey.Leftovers {
		return nil
	}
	return []work{{Decision: Decision{Action: CleanUp, Reason: "an earlier run has left its throttles"}}}
}

// maxDoublings is the maximum number of times that a waiting period is doubled.
const maxDoublings = 6

// doubled returns ms doubled the given number of times, but at most maxDoublings times. The result
// is small enough that adding a timestamp cannot overflow.
func doubled(ms int64, times int) int64 {
	return backoff.Doubled(ms, 1<<56, min(times, maxDoublings))
}

// brokerNames returns a text such as "broker 1" or "brokers 1, 2".
func brokerNames(ids []int32) string { return words.SomeNamed("broker", ids, 10) }

// formatMs formats a duration in the largest unit that needs no rounding.
func formatMs(ms int64) string {
	switch {
	case ms%60_000 == 0:
		return fmt.Sprint(ms/60_000, " min")
	case ms%1000 == 0:
		return fmt.Sprint(ms/1000, " s")
	}
	return fmt.Sprint(ms, " ms")
}
