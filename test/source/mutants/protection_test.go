package mutants

// protection lists deliberate bugs for mutation testing. They affect deletion.protection, and the
// committed offsets of deleted topics that can still be restored.
var protection = []mutation{
	{"take an unlimited retention for the shortest", "config/removal.go",
		"was < 0 || ", "",
		"internal/config", "TestOnlyChangesThatShortenTheLifeOfARecordRemoveSooner"},
	{"judge each resource of a request alone", "controller/protection.go",
		"if err == nil {", "if false {",
		"internal/controller", "TestScenarios"},
	{"restore an offset onto that of another kept topic", "coordinator/group/trash.go",
		"case isTaken:", "case isTaken && false:",
		"internal/coordinator/group", "TestEachTopicKeepsItsOwnOffsetThroughDeletionsRestoresAndFailovers"},
	{"park an offset that a transaction may still replace", "coordinator/group/trash.go",
		" || len(m.inTransactions[group][p]) > 0", "",
		"internal/coordinator/group", "TestTransactionThatEndsInTheTrashDecidesTheOffset"},
	{"let the offsets of a topic in the trash expire", "coordinator/group/expire.go",
		" || m.isKeptByTrash(topic, s.latest)", "",
		"internal/coordinator/group", "TestOffsetWithoutTopicIDComesBackAfterMoreThanItsRetention"},
	{"drop a topic in the trash from a share group", "coordinator/group/share_ledger.go",
		"m.cluster.keptTopic(id)", "m.cluster.Topics.TopicByID(id)",
		"internal/coordinator/group", "TestShareGroupKeepsATopicInTheTrashUntilTheGroupIsDeleted"},
	{"protect a topic whose replicas differ without pins", "controller/protection_pins.go",
		"maps.Copy(overrides, pins)", "maps.Copy(pins, pins)",
		"internal/controller", "TestNoReplicaOfAProtectedTopicKeepsLess"},
	{"move a protected topic to a broker that keeps less", "controller/protection_pins.go",
		"if !m.isProtected(topic) {", "if true {",
		"internal/controller", "TestNoReplicaOfAProtectedTopicKeepsLess"},
	{"give a protected topic a recovery timeout", "controller/protection.go",
		"if config.GivesUpSooner(old, next) {", "if false {",
		"internal/controller", "TestAProtectedTopicGetsNoTimeoutThatGivesUpRemoteRecords"},
}
