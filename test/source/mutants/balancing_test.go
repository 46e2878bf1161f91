package mutants

// balancing lists deliberate bugs that make replica reassignments lose records, or put them at
// risk.
var balancing = []mutation{{
	name: "a replica goes to a broker with a shorter retention",
	file: "admin/balance/plan/step.go",
	old:  "|| m.isBarred(p, b)",
	new:  "|| false",
	pkg:  "internal/admin/balance/plan",
	test: "TestBrokerThatDiffersGetsOnlyTheTopicsThatItKeepsAlike",
}, {
	name: "a lower factor keeps the replica with the shorter retention",
	file: "admin/balance/plan/demands.go",
	old:  "oneIf(m.isBarred(p, d.broker)),",
	new:  "0,",
	pkg:  "internal/admin/balance/plan",
	test: "TestLowerFactorDropsTheReplicasThatAreKeptWorse",
}, {
	name: "a broker with a shorter retention becomes the preferred leader",
	file: "admin/balance/plan/leaders.go",
	old:  "if m.isUnsafeFirst(p, b) {",
	new:  "if false {",
	pkg:  "internal/admin/balance/plan",
	test: "TestNoPlanGivesRecordsToABrokerThatKeepsThemWorse",
}, {
	name: "a tiered replica goes to a broker without its store",
	file: "admin/balance/differ/compare.go",
	old:  "if t.IsTiered() && lack != \"\" {",
	new:  "if false {",
	pkg:  "internal/admin/balance/differ",
	test: "TestHarmNamesTheSettingThatTheTopicInherits",
}, {
	name: "a move goes on to a broker that has restarted with a shorter retention",
	file: "admin/balance/run/compare.go",
	old:  "r.takeBack(ctx, harmful)",
	new:  "r.takeBack(ctx, harmful[:0])",
	pkg:  "internal/admin/balance/run",
	test: "TestTargetThatRestartsWithAShorterRetentionGetsNothing",
}, {
	name: "a broker with a shorter retention is elected",
	file: "admin/balance/run/choose.go",
	old:  "topic.Differences.Between(p.Leader, preferred.Broker) != nil",
	new:  "false",
	pkg:  "internal/admin/balance/run",
	test: "TestBrokerWithAShorterRetentionIsNotElected",
}, {
	name: "settings that cannot be read count as the same",
	file: "admin/balance/run/look.go",
	old:  "return s, s.settings.failure()",
	new:  "return s, nil",
	pkg:  "internal/admin/balance/run",
	test: "TestLookFailsIfABrokerDoesNotTellItsSettings",
}, {
	name: "stuck moves keep their places",
	file: "admin/balance/run/stuck.go",
	old:  "m.stuck = true",
	new:  "m.stuck = false",
	pkg:  "internal/admin/balance/run",
	test: "TestStuckMovesGiveWayAndTheEndNamesTheirCause",
}, {
	name: "a broker leaves with the last copy of a deleted topic",
	file: "admin/balance/leave/trash.go",
	old:  "if len(names) == 0 {",
	new:  "if len(names) >= 0 {",
	pkg:  "internal/admin/balance/leave",
	test: "TestOnlyTheLastCopyInTheTrashHoldsANodeBack",
}, {
	name: "committed offsets go to a broker that keeps them for a shorter time",
	file: "admin/balance/differ/compare.go",
	old:  "expiryKey != \"\" &&",
	new:  "false &&",
	pkg:  "internal/admin/balance/differ",
	test: "TestTheRetentionOfACoordinatorCountsOnlyForItsTopic",
}}
