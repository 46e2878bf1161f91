package mutants

// trash has mistakes in keeping and restoring deleted topics.
var trash = []mutation{
	{"elect uncleanly after the trash", "controller/trash_election.go",
		" && c.election == electForced", "",
		"internal/controller", "TestTheFirstLeaderAfterTheTrashHasAllRecords"},
	{"elect a log that has become shorter in the trash", "controller/trash_election.go",
		"!d.Behind && d.HasEnd()", "false",
		"internal/controller", "TestTheFirstLeaderAfterTheTrashHasAllRecords"},
	{"believe what a later process keeps in the trash", "controller/trash.go",
		" && d.Incarnation == b.Incarnation", "",
		"internal/controller", "TestTheFirstLeaderAfterTheTrashHasAllRecords"},
	{"empty the trash while no node sets a retention", "controller/trash.go",
		"if rules.isSet {", "if true {",
		"internal/controller", "TestTheTrashExpiresByTheLatestRetentionThatANodeHasSet"},
	{"give a replica without its trash an empty log", "replica/logs.go",
		"if mp.IsComingBack() {", "if false {",
		"internal/replica", "TestAReplicaThatLacksItsTrashGetsNoEmptyLog"},
	{"end a new transaction like one from before the trash", "replica/comeback.go",
		" && epoch < c.LeaderEpoch", "",
		"internal/replica", "TestARestoredLeaderEndsOnlyTransactionsFromBeforeTheDeletion"},
	{"let anybody empty the trash", "broker/authorize/trash.go",
		"len(purges) == 0 ||", "len(purges) >= 0 ||",
		"internal/broker/authorize", "TestRestoringAndEmptyingNeedAlterOnTheClusterAndNothingElse"},
}
