package policy

import (
	"fmt"
	"slices"

	"gregor/internal/base/words"
)

// Action is what automatic balancing can do.
type Action string

// The actions, the most urgent first.
const (
	None    Action = ""
	Replace Action = "replace" // the replicas of a dead broker
	Relieve Action = "relieve" // disks that are nearly full
	Fill    Action = "fill"    // new brokers
	CleanUp Action = "clean up"
)

// Survey is what the responsible broker has found out by asking the others.
type Survey struct {
	FullDirs  []string // such as "/data of broker 2"
	Urgent    bool     // one of them has so little room that the operator must know if it cannot be relieved
	Leftovers bool     // the cluster has throttles of a run
	Obstacle  string   // why a running broker cannot take part, as a sentence; "" if all can
}

// Decision is an action with its reason, or the reason why there is none.
type Decision struct {
	Action  Action
	Brokers []int32 // to fill, or the one to replace
	Urgent  bool    // for Relieve, as in Survey
	// Reason is why it acts. Without an action it is why work has to wait, or "" if there is none. It stays the same while its
	// cause does.
	Reason string
	// Blocked has, by a name of the work, what will not end without the operator.
	Blocked map[string]string

	atMs int64
}

// work is an action that the cluster needs.
type work struct {
	Decision
	waitsFor string // "" if nothing but the state of the whole cluster can hold it up
}

// Decide returns what to do now. It changes nothing but the memory of attempts at work that is no longer needed.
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
		d.Reason = fmt.Sprintf("%s are down, and nothing is moved while more than one is; start them, or remove them with gregor decommission", name(down))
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
		// Why it has failed is in the log already. Throttles are mostly those of a run that is alive, and removes them itself.
		if d.Reason == "" && w.Action != CleanUp && !p.attempts[w.task()].hasFailed() {
			d.Reason = w.Reason + ", but " + wait
		}
	}
	return d
}

// whyWait returns why work cannot begin now, or "".
func (p *Policy) whyWait(nowMs int64, s Settings, survey Survey, w work) string {
	calmMs := s.IntervalMs
	if w.Action == Replace {
		calmMs = min(calmMs, s.DeadBrokerMs)
	}
	last := p.attempts[w.task()]
	switch {
	case w.waitsFor != "":
		return w.waitsFor
	case last.holdsUp(nowMs, w.Decision):
		return last.pause
	case survey.Obstacle != "":
		return survey.Obstacle
	case p.moving && w.Action != Replace: // a reassignment to the dead broker would never end
		return "partitions are being reassigned"
	case w.Action == Relieve && p.movedMs > 0 && nowMs-p.movedMs-s.IntervalMs < s.DeleteDelayMs:
		// Until then a disk that has been relieved looks as full as before, and would lose as much again.
		return "the old copies of the replicas that have moved must first be deleted (log.segment.delete.delay.ms)"
	case nowMs-max(p.changedMs, p.reassignedMs) < calmMs:
		return "brokers, controller and reassignments must first stay unchanged for " + span(calmMs)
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
			w.Reason = fmt.Sprintf("broker %d has been down for %s (balance.auto.dead.broker.ms)", b.ID, span(s.DeadBrokerMs))
		} else {
			w.Reason = fmt.Sprintf("broker %d is down", b.ID)
			w.waitsFor = fmt.Sprintf("its replicas are replaced only after %s (balance.auto.dead.broker.ms)", span(s.DeadBrokerMs))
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
	reason := "a disk is nearly full (" + list(survey.FullDirs) + ")"
	return []work{{Decision: Decision{Action: Relieve, Reason: reason, Urgent: survey.Urgent}}}
}

// fills returns the brokers that can be filled now as one work, so that no replica is copied twice. Then come those that must wait.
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
		later = append(later, work{Decision{Action: Fill, Reason: reason}, "it must first stay up for " + span(provenMs)})
	}
	if len(ready) == 0 {
		return later
	}
	w := work{Decision: Decision{Action: Fill, Brokers: ready, Reason: name(ready) + " had no replicas, and can take a share"}}
	for _, b := range p.brokers {
		if b.Down && b.Replicas > 0 && !b.isDead(nowMs, s) {
			w.waitsFor = fmt.Sprintf("broker %d is down, and may be restarting", b.ID)
		}
	}
	return append([]work{w}, later...)
}

// leftEmpty returns work that never begins, so that the log says why a broker is not filled. Its state may be that of an earlier broker
// with the same id.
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

// maxDoublings bounds the growth of waits.
const maxDoublings = 6

// doubled doubles a time so often. The result cannot overflow, also when a time of the clock is added.
func doubled(ms int64, times int) int64 {
	return min(ms, 1<<50) << min(times, maxDoublings)
}

// name returns a text such as "broker 1" or "brokers 1, 2".
func name(ids []int32) string { return words.SomeNamed("broker", ids, 10) }

func list(texts []string) string { return words.Some(texts, 10) }

// span returns a time in the largest unit that does not round it.
func span(ms int64) string {
	switch {
	case ms%60_000 == 0:
		return fmt.Sprint(ms/60_000, " min")
	case ms%1000 == 0:
		return fmt.Sprint(ms/1000, " s")
	}
	return fmt.Sprint(ms, " ms")
}
