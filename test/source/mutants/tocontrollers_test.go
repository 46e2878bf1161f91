package mutants

// toControllers lists deliberate bugs in the migration from ZooKeeper to KRaft controllers, and in
// its rollback.
var toControllers = []mutation{
	{"move while brokers run", "node/tocontrollers/plan.go",
		"if len(p.Running) == 0 {", "if len(p.Running) >= 0 {",
		"test/failures/operators", "TestMoveMachineByMachine"},
	{"move metadata that is older than a broker has seen", "node/tocontrollers/survey.go",
		"if s.metadata.Covers(n.dirs) {", "if true {",
		"test/failures/operators", "TestMoveChecksFirst"},
	{"move a node without its log after a crash", "node/tocontrollers/forward.go",
		"\t\tif votes && !slices.Contains(move.Seeded, n.id) {", "\t\tif votes && s.stored.Move == nil {",
		"test/failures/operators", "TestMoveToControllersKilledAtEachStep"},
	{"move to a listener that asks for no certificate", "node/tocontrollers/settings.go",
		"config.ListenerPrefix(model.Name)); ok {", `config.ListenerPrefix(model.Name)); ok && rest != "ssl.client.auth" {`,
		"test/failures/operators", "TestMoveOfSecuredCluster"},
	{"move back with the log of one voter", "node/tocontrollers/rollback.go",
		"case 2*len(notReturned(quorum)) < len(quorum):", "case len(notReturned(quorum)) < len(quorum):",
		"test/failures/operators", "TestRollbackWaitsForMostVoters"},
}
