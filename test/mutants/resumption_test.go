package mutants

// resumption has mistakes with which a leader would lose records that the remote store has.
var resumption = []mutation{{
	name: "an unclean leader does not wait for the store",
	file: "replica/tier_resume.go",
	old:  "if mayLack && !restoring {",
	new:  "if false && mayLack {",
	pkg:  "internal/replica",
	test: "TestUncleanLeaderServesNobodyUntilItHasTheRemoteRecords",
}, {
	name: "a restore that is ended by hand begins at offset 0",
	file: "replica/tier_resume.go",
	old:  "topic != nil && topic.Restored",
	new:  "topic != nil && false",
	pkg:  "internal/replica",
	test: "TestRestoredPartitionWaitsAlthoughItsSettingIsRemoved",
}, {
	name: "followers take a start that is in doubt",
	file: "replica/read.go",
	old:  "if startInDoubt {",
	new:  "if false && startInDoubt {",
	pkg:  "internal/replica",
	test: "TestStartInDoubtIsNotPassedOn",
}, {
	name: "a restart ends the doubt about a start",
	file: "log/remote_start.go",
	old:  " && !l.StartInDoubt()",
	new:  "",
	pkg:  "internal/log",
	test: "TestStartWithoutANoteStaysInDoubtUntilItIsSettled",
}, {
	name: "a leader drops local records whose copy is missing",
	file: "tiered/resume/history.go",
	old:  "if isStored(s) {",
	new:  "if true {",
	pkg:  "internal/tiered/resume",
	test: "TestOnlyLocalRecordsThatTheStoreIsSeenToHaveAreDropped",
}, {
	name: "a history that was given up replaces a later one",
	file: "tiered/resume/history.go",
	old:  "return LastEpoch(s) > epoch",
	new:  "return s.Last >= local.End",
	pkg:  "internal/tiered/resume",
	test: "TestTheStoreWinsOnlyWithANewerRecord",
}}
