package mutants

// folders lists deliberate bugs that make `gregor up` or `gregor secure` give a node the wrong
// settings or the wrong data.
var folders = []mutation{{
	name: "an added broker follows one that removes records sooner",
	file: "cli/clusterdir/model.go",
	old:  "!d.keepsLongest(drafts)",
	new:  "false",
	pkg:  "internal/cli/secure",
	test: "TestAnAddedNodeKeepsWhatAnyBrokerKeeps",
}, {
	name: "an added broker gets one of two security settings",
	file: "cli/clusterdir/model.go",
	old:  "len(conflicts) > 0",
	new:  "false",
	pkg:  "internal/cli/secure",
	test: "TestTheOperatorDecidesBetweenFilesWithoutASafeChoice",
}, {
	name: "a disk that has stayed behind is looked for at the new place",
	file: "cli/clusterdir/relocate.go",
	old:  "!tool.MayExist(movePath(path, whole))",
	new:  "false",
	pkg:  "internal/cli/secure",
	test: "TestADiskThatStaysBehindStaysInUse",
}, {
	name: "a copied folder keeps the paths of its original",
	file: "cli/clusterdir/relocate.go",
	old:  "n.follow(moves...)",
	new:  "n.follow(moves[0])",
	pkg:  "internal/cli/up",
	test: "TestACopiedOrRenamedClusterUsesOnlyItsOwnFiles",
}, {
	name: "a copied folder may share data with its original",
	file: "cli/clusterdir/original.go",
	old:  "return tool.SameFile(taken, dir)",
	new:  "return false",
	pkg:  "internal/cli/up",
	test: "TestACopyThatSharesDataWithItsOriginalIsRefused",
}, {
	name: "a node that runs from an old copy switches to its stale data",
	file: "cli/clusterdir/original.go",
	old:  "n.isOfEarlierRelease() && ",
	new:  "false && ",
	pkg:  "internal/cli/secure",
	test: "TestAStartUsesTheDataThatBelongsToItsFolder",
}, {
	name: "a moved folder takes the data of another cluster",
	file: "cli/clusterdir/relocate.go",
	old:  "|| isOfAnotherCluster(data, files, whole)",
	new:  "",
	pkg:  "internal/cli/secure",
	test: "TestAStartUsesTheDataThatBelongsToItsFolder",
}}
