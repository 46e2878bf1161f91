package nodes

import "gregor/test/source/mutants"

// groupMutation is a deliberate bug in the code for groups, and the failure messages with which the
// simulation must detect it.
type groupMutation struct {
	name     string
	findings []string // the simulation's failure message must contain one of these
	changes  []mutants.Change
}

var groupMutations = []groupMutation{
	{"a member that leaves hides new partitions from a share group", []string{"not everything is assigned", "a record is skipped"},
		change("coordinator/group/epoch_leave.go", "m.updateEpoch(g, true)",
			"m.updateEpoch(g, true); if g.kind == Share && g.soft.ledgerFor.readsVersion == g.readsVersion { g.soft.ledgerFor = m.inputsOf(g) }")},
	{"a new leader epoch drops the locks", []string{"two holders", "a lock is lost"},
		change("coordinator/share/manager.go", "old.term != leadership.Term",
			"old.term != leadership.Term || old.leaderEpoch != leadership.Epoch")},
	{"a refused heartbeat removes an empty classic group", []string{"a refused request changes its group"},
		change("coordinator/group/epoch_heartbeat.go", "b.replaces = &conversion{classic: classic}", "m.endClassicGroup(classic)")},
	{"a leader is not told of a reset", []string{"a reset is ignored", "a record is skipped", "a lock is lost", "two holders"},
		change("coordinator/share/notice.go", "p.servesAfter = p.requestComparison()", "_ = p")},
	{"a finished record makes the others in its acknowledgement fail", []string{"a lock is lost"},
		change("coordinator/share/flight/check.go", "case a.Last < w.start:", "case a.Last < w.start: return errNotAcquired; case false:")},
	{"a member is told that it has finished the record of another", []string{"two holders"},
		change("coordinator/share/flight/check.go", "case s.owner != owner:", "case false:")},
	{"a partition is assigned before its owner has given it up", []string{"two owners"},
		change("coordinator/group/epoch_reconcile.go", "func (g *epochGroup) isFree(t assign.Task, mb *epochMember) bool {",
			"func (g *epochGroup) isFree(t assign.Task, mb *epochMember) bool { if g.kind != Streams { return true }")},
	{"a partition that is added starts at its end", []string{"a record is skipped"},
		change("coordinator/group/share_state.go", "return sharePartitions(topic, missing, 0)",
			"return sharePartitions(topic, missing, noStartOffset)")},
}
