package raft

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"gregor/internal/base/health"
	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"
)

// notVoting is the subject of the health problem that is reported while this controller must catch
// up before it may vote.
const notVoting = "this controller"

func (e *Engine) reportProblems(report health.Report) {
	e.problems.ReportTo(report)
	e.failures.Report(report)
}

// tickProblems updates the health problems from the engine's current state.
func (e *eventLoop) tickProblems() {
	if e.o.Problems == nil {
		return
	}
	e.noteProblem(health.MetadataLogDiffers, "", e.otherHistory())
	noLeader := ""
	if e.leader < 0 {
		noLeader = fmt.Sprintf(
			"a majority of the voters %v must run and have their logs; known to have a log: %v; known to have lost it: %v",
			e.voters.IDs(), e.votersWithLog(), e.joiningVoters())
	}
	e.noteProblem(health.NoMetadataLeader, "", noLeader)
	if e.guard.aside.left > 0 {
		e.failures.Note(health.QuorumDegraded, "cannot set the metadata log aside",
			"this voter follows no leader until there is room for a copy in "+e.o.Dir)
	}
	joining := ""
	if e.join != nil {
		joining = "it has lost metadata records, and does not vote until it has caught up with a leader"
	}
	e.noteProblem(health.QuorumDegraded, notVoting, joining)
	if !e.wasRemoved && e.voters.Find(e.o.NodeID) != nil {
		e.o.Problems.Clear(health.QuorumDegraded, leftOut)
	}
}

// leftOut names the health problem of a controller that the other voters do not count as a voter.
// Such a node closes its Raft engine and continues as an observer. The problem must outlive the
// engine, so it is set directly in Options.Problems. It is cleared when the node is a voter again.
const leftOut = "this controller is left out"

// noteProblem sets a health problem, or clears it if detail is empty.
func (e *eventLoop) noteProblem(kind health.Kind, subject, detail string) {
	if detail == "" {
		e.problems.Clear(kind, subject)
		return
	}
	e.problems.Set(kind, subject, detail)
}

// otherHistory describes a node whose metadata log is known to conflict with the local log, or
// returns "" if there is no such node.
func (e *eventLoop) otherHistory() string {
	g := &e.guard
	if len(g.refused) > 0 {
		id := slices.Min(slices.Collect(maps.Keys(g.refused)))
		return fmt.Sprintf("leader %d has an older or another log, so this voter takes no part: %s", id, g.refused[id].why)
	}
	if g.outsiderUntil > g.ticks {
		return "another node leads a quorum that counts this node as a voter, but this node is the only voter of its own log"
	}
	if !e.isLeader {
		return ""
	}
	for _, v := range e.voters.Voters {
		if r := g.reports[v.ID]; r.lacking && !e.replicatesTo(v.ID) {
			return fmt.Sprintf("voter %d has committed records that this leader lacks, and takes no part", v.ID)
		}
	}
	return ""
}

// noteCheck sets or clears the health problem MetadataLogDiffers, depending on whether the leader's
// log was found to conflict with the local log.
func (e *Observer) noteCheck() {
	c := &e.check
	switch {
	case c.differs != "":
		e.problems.Set(health.MetadataLogDiffers, "", "the leader's log is older or different: "+c.differs)
	case c.behind >= behindAnswers:
		e.problems.Set(health.MetadataLogDiffers, "", "the leader lacks records that this node has")
	default:
		e.problems.Clear(health.MetadataLogDiffers, "")
	}
}

// reachedLeader resets the retry state and clears the health problems after a valid response from
// the leader.
func (e *Observer) reachedLeader() {
	e.route.tried = 0
	e.route.logged = nil
	e.problems.Clear(health.NoMetadataLeader, "")
	e.problems.Clear(health.MetadataLogDiffers, "")
}

// ErrOlderLog is returned by Open if this node is the only voter, and its log has lost a committed
// batch (Options.Seen). No other voter can supply the missing records.
var ErrOlderLog = errors.New("the metadata log lacks records that this node has used")

// otherHistoryAction advises the operator when the controllers lack batches that are known to be
// committed.
const otherHistoryAction = "if controllers were formatted again or restored from an old copy, stop them and put their newest directories back; " +
	"if those are gone, stop all controllers and run gregor recover --config FILE on the one with the newest metadata log, " +
	"with --from for the log directories of other nodes"

// withResetAdvice appends Self.ResetAdvice to the advice in a warning.
func (o *Options) withResetAdvice(action string) string {
	if o.Self.ResetAdvice == "" {
		return action
	}
	return action + "; " + o.Self.ResetAdvice
}

// differsAt describes, for a warning, where a leader's log differs from the local log.
func differsAt(b metalog.BatchID) string {
	return fmt.Sprintf("it has other records than this node at or before offset %d", b.End-1)
}

// lacksMark describes, for a warning, which committed batch a leader lacks.
func lacksMark(m journal.Mark) string {
	return fmt.Sprintf("it lacks the committed record at offset %d of epoch %d", m.Offset, m.Epoch)
}
