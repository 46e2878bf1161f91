package mutants

// clusterFiles lists deliberate bugs in what keeps gregor apply from removing too much.
var clusterFiles = []mutation{{
	name: "a topic gives up its retention before the default is raised",
	file: "admin/spec/loss.go",
	old:  "c.isLate = ifEarly != nil && ifLate == nil",
	new:  "c.isLate = false",
	pkg:  "internal/admin/spec",
	test: "TestChangesThatCanRemoveRecordsAreFound",
}, {
	name: "pruning removes the user of the brokers",
	file: "admin/spec/keep.go",
	old:  `case k.needed["User:"+c.Name]:`,
	new:  "case false:",
	pkg:  "internal/admin/spec",
	test: "TestPruningKeepsWhatTheClusterNeeds",
}, {
	name: "a heading without entries prunes everything",
	file: "cli/apply/parse.go",
	old:  `p.fail(n, "%s is empty; remove the line, or write %s: [] if the cluster shall have none", part, part)`,
	new:  "_ = n",
	pkg:  "internal/cli/apply",
	test: "TestMistakesAreReportedWithTheirLine",
}}
