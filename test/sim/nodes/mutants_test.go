package nodes

import (
	"slices"

	"gregor/test/source/mutants"
)

// mutation is a set of source changes that disables the safeguards against one operator mistake.
// The simulation must then fail. Most mistakes have several safeguards, which must all be disabled,
// because any one of them would keep the simulation passing.
type mutation struct {
	name     string
	mistakes string // the operator mistakes to simulate, as a value for -nodes.mistakes
	layouts  string // for -nodes.layouts
	changes  []mutants.Change
}

func change(file, old, new string) []mutants.Change {
	return []mutants.Change{{File: file, Old: old, New: new}}
}

// withoutCases returns source changes that disable some of a node's startup checks. The arguments
// name the check functions in the table in node/membership/decide.go.
func withoutCases(functions ...string) (changes []mutants.Change) {
	for _, f := range functions {
		changes = append(changes, change("node/membership/decide.go", ", "+f+"},", ", func(*situation) *Finding { return nil }},")...)
	}
	return changes
}

var (
	electLostReplica = change("controller/completeness.go", "anyLost = true", "if anyLost = true; c.isLive(id) { return id }")

	eraseLogOfFormerVoter = change("controller/journal/raft/observer_takeover.go",
		"e.takeover = &takeover{proven: e.log.ProvenEnd(e.o.Seen)}", "_, _ = e.log.Truncate(e.log.Snapshot().End), e.markObserver()")

	forgetWhatWasSeen = slices.Concat(
		change("node/controlplane/quorum.go", "q.o.Member.Seen(),", "journal.Mark{},"),
		change("node/membership/decide_metadata.go", "func (s *situation) whyOlder() string {",
			`func (s *situation) whyOlder() string { if true { return "" }`))

	beginEmptyMetadataLog = slices.Concat(forgetWhatWasSeen,
		withoutCases("metadataLogElsewhere", "twoMetadataLogs", "onlyVoterWithoutLog", "onlyVoterWithOlderLog"))
)

var mutations = []mutation{
	{"a broker that waits applies the default retention", "early-start", "", slices.Concat(
		// Without the first check, a broker does not wait for metadata, and at once looks like a
		// member of an existing cluster. The other two checks would then stop the voters, so
		// disable them too.
		withoutCases("metadataNotCurrent", "calledByExistingCluster", "noVoterHasTheLog"),
		change("storage/log/config.go", "p.provisional = true", "p.provisional = false"))},

	{"an empty replica is elected", "replaced-disk,removed-partition", "combined,controller-and-brokers", electLostReplica},
	{"an empty replica is elected on ZooKeeper", "replaced-disk,removed-partition", "zookeeper-and-brokers", electLostReplica},

	{"a voter with a new disk never learns that the log names its old one", "replaced-disk", "combined,controllers-and-brokers",
		change("controller/journal/raft/join.go", "if s.Lead == 0 && e.join.ticks%electionTicks == 0 {", "if false {")},

	{"bootstrap servers for voters erase the metadata log", "voters-to-bootstrap", "", slices.Concat(
		withoutCases("staticVotersRemoved"), eraseLogOfFormerVoter)},
	{"other roles erase the metadata log", "changed-roles", "single,controller-and-broker", eraseLogOfFormerVoter},

	{"a metadata disk that is not mounted is formatted", "unmounted-disk", "single", beginEmptyMetadataLog},
	{"reordered log.dirs begin a new metadata log", "reordered-log-dirs", "single", beginEmptyMetadataLog},
	{"the logs of a missing disk begin again at offset 0", "unmounted-disk,dropped-log-dir", "single,controller-and-broker", slices.Concat(
		electLostReplica, change("controller/completeness.go", "if !slices.ContainsFunc(c.replicas, c.mayHaveAll) {", "if false {"))},
	{"a removed partition directory is not noticed", "removed-partition", "combined,controller-and-brokers", slices.Concat(
		change("storage/log/logdirs/missing.go", "if hadRecords && places[key] == 0 {", "if false && hadRecords {"),
		change("storage/log/logdirs/last_run.go", " && !dir.changed.Load()", ""))},

	{"a clone takes the place of its broker", "cloned-broker", "controller-and-broker,controller-and-brokers", slices.Concat(
		withoutCases("cloneOfRunningBroker"),
		change("controller/registration.go", "from.IDInUse ||", "false && from.IDInUse ||"))},

	{"one foreign voter stops the healthy ones", "foreign-voter", "",
		change("node/membership/decide_quorum.go", "|| len(foreign) < enough {", "|| enough < 0 {")},
	{"a voter elects itself with a list of its own", "wrong-voter-list", "", withoutCases("votersReplaced", "votersNotConfirmed")},

	{"the first voter of a grown quorum thinks that it is alone", "grown-quorum", "", slices.Concat(
		change("node/membership/decide_plan.go", "s.Settings.Alone && s.onlyVoter(),", "s.Settings.Alone,"),
		change("node/membership/member.go", "(j == nil ||", "(true ||"))},
	{"the first voter of a grown quorum founds a second cluster", "grown-quorum", "", slices.Concat(
		withoutCases("calledByExistingCluster", "stillListening"),
		change("node/membership/founding.go", "c.running && m.mayGiveUp(f)", "false && c.running && m.mayGiveUp(f)"))},
	{"a controller does not tell its new address", "moved-controller", "combined,controllers-and-brokers",
		change("controller/journal/raft/links.go", "s.wg.Go(func() { s.keepEndpoints(s.ctx) })", "")},

	{"formatted voters overwrite the survivor", "lost-voters", "", slices.Concat(forgetWhatWasSeen,
		change("controller/journal/raft/guard.go", "return e.log.Contradicts(b, e.committedEnd()) ||", "return false &&"))},
	{"brokers accept restored controllers", "restored-metadata", "controller-and-broker,controller-and-brokers", forgetWhatWasSeen},
	{"brokers accept a restored ZooKeeper",
		"restored-metadata", "zookeeper-and-broker,zookeeper-and-brokers", withoutCases("olderZooKeeperDiffers")},
	{"producer ids repeat after a restore", "restored-metadata", "zookeeper-and-broker,zookeeper-and-brokers", slices.Concat(
		change("storage/replica/report_log.go", "if next <= image.NextProducerID() {", "if true {"),
		change("storage/replica/report_log.go", "return l != nil && l.LatestEpoch() > mp.LeaderEpoch", "return false"))},
	{"a broker founds a cluster under a wrong chroot",
		"wrong-chroot", "", slices.Concat(withoutCases("zooKeeperHasNoCluster"), forgetWhatWasSeen)},

	{"sessions follow the wall clock", "clock-step", "",
		change("base/clock/clock.go", "return originMs + c.now().Sub(c.origin).Milliseconds()", "return c.WallMs()")},
	{"a log that could not be created stays in the way", "few-descriptors", "", slices.Concat(
		change("storage/log/logdirs/dirs.go", "err = d.clearLeftover(place, key, id)", "err = nil"),
		change("storage/log/logdirs/remove.go", "if d.fs.RemoveAll(path) == nil {", "if _ = d.fs.RemoveAll(path); true {"))},

	{"a reassignment ends before its new replicas are in sync", "balance,decommission", "",
		change("controller/partitionchange.go", "!containsAll(isr, needed) {", "!containsAll(replicas, needed) {")},
	{"a run leaves its marks", "balance,decommission", "",
		change("admin/balance/run/end.go", "r.marker.release(ctx, edits...)", "r.marker.release(ctx, edits[:0]...)")},
	{"the automatic mode acts with two brokers down", "automatic-balancing", "", slices.Concat(
		change("admin/balance/auto/policy/decide.go", "len(down) > 1 {", "len(down) > 2 {"),
		change("admin/balance/auto/policy/outcome.go", "len(down) > 1 {", "len(down) > 2 {"),
		change("admin/balance/auto/act.go", "if down > 1 {", "if down > 2 {"))},
	{"the automatic mode takes a restart for a death", "automatic-balancing", "",
		change("admin/balance/auto/policy/decide.go", "nowMs-b.sinceMs >= s.DeadBrokerMs", "nowMs-b.sinceMs >= 0")},
	{"the automatic mode forgets that a broker was emptied by hand", "automatic-balancing", "",
		change("admin/balance/auto/policy/policy.go", "want = Emptied", "want = Ordinary")},
}
