package nodes

import "slices"

// outageMutations lists deliberate bugs that lose no records. Instead they make a cluster
// unavailable, waste disk space, or report a wrong status.
var outageMutations = []mutation{
	{"the controller waits for the disks of its broker", "hung-disk,slow-disk", "combined,zookeeper-and-brokers", slices.Concat(
		change("controller/publishing.go", "if p.stepped {", "if true || p.stepped {"),
		change("storage/replica/publish.go", "timeout := m.o.DiskTimeout", "timeout := m.o.DiskTimeout; if true { timeout = 0 }"))},
	{"a leader whose metadata disk hangs keeps its brokers", "hung-disk", "controllers-and-brokers",
		change("controller/journal/raft/stall.go", "w.report(w.began)", "if false { w.report(w.began) }")},
	{"a hung disk keeps its leaderships", "hung-disk", "zookeeper-and-brokers",
		change("base/vfs/watchdog.go", "hung := !w.endsInTime(done, tick.C)", "hung := !w.endsInTime(done, tick.C) && false")},
	{"the metadata waits for every disk", "hung-disk", "zookeeper-and-broker,zookeeper-and-brokers",
		change("storage/replica/publish.go", "timeout := m.o.DiskTimeout", "timeout := m.o.DiskTimeout; if true { timeout = 0 }")},
	{"readiness believes metadata that stands still", "one-way-link", "controller-and-brokers",
		change("node/monitoring/readiness.go", "h.parts.InService(); err != nil {", "h.parts.InService(); false && err != nil {")},
	{"a restart is allowed without a voter", "emptied-voter", "",
		change("node/monitoring/readiness.go", "if err == nil && h.parts.Probes.SilentVoter",
			"if false && err == nil && h.parts.Probes.SilentVoter")},
	{"intact replicas wait for a silent one", "all-killed", "",
		change("controller/completeness.go", "&& c.isProvenComplete(id) {", "&& c.isProvenComplete(id) && false {")},
	{"an election waits for a stale replica", "stale-replica", "",
		change("controller/completeness.go", "return l.graceOver &&", "return false && l.graceOver &&")},
	{"an unclean election waits for logs that are gone", "removed-all-replicas", "",
		change("controller/completeness.go", "(forced || allLost || l.graceOver)", "(forced || false && (allLost || l.graceOver))")},
	{"the metadata forgets deleted topics", "missed-deletion", "",
		change("metadata/deleted.go", "d.rememberDeleted(t.ID)", "if false { d.rememberDeleted(t.ID) }")},
	{"records that were never committed are set aside", "crashed-leader", "",
		change("storage/replica/follower.go", "if f.neverCommitted(l, to) {", "if false && f.neverCommitted(l, to) {")},
	{"set-aside data never expires", "unclean-election", "",
		change("storage/log/logdirs/set_aside_review.go", "if !rule.Expires ||", "if true || !rule.Expires ||")},
	{"a repair makes a second copy", "removed-segments", "",
		change("storage/replica/follower_hole.go", "err := l.FillHole(records, f.epoch)",
			"err := log.ErrNoFit; if false { err = l.FillHole(records, f.epoch) }")},
	{"the scrub takes a truncation for damage", "crashed-leader", "",
		change("storage/log/truncate.go", "defer l.damage.rewrites.Add(1)", "if false { defer l.damage.rewrites.Add(1) }")},
	{"a leader that nobody reaches stays", "unreachable-broker", "controller-and-brokers",
		change("controller/unreached.go", "if session == nil ||", "if true || session == nil ||")},
}
