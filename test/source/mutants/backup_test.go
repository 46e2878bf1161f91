package mutants

// backups lists deliberate bugs that would let a damaged cluster corrupt its backup, or assign a
// schema id twice.
var backups = []mutation{{
	name: "the generation before a loss is thinned out",
	file: "tiered/backup/thin.go",
	old:  "own.at(loss.At); found {",
	new:  "own.at(loss.At); found && false {",
	pkg:  "internal/tiered/backup",
	test: "TestGenerationsAreBoundedAndTheOneBeforeALossStays",
}, {
	name: "a log that has filled its lost offsets again counts as whole",
	file: "tiered/backup/loss.go",
	old:  "has.EpochAt(saved.end-1) > saved.leaderEpoch",
	new:  "false",
	pkg:  "internal/tiered/backup",
	test: "TestANewLeaderRecordsWhatItLacks",
}, {
	name: "a generation is not compared with its checksum",
	file: "tiered/packed/packed.go",
	old:  "Checksum(content) != checksum",
	new:  "false",
	pkg:  "internal/tiered/backup",
	test: "TestADamagedGenerationIsNamed",
}, {
	name: "a restore takes the damaged history without asking",
	file: "tiered/restore/losses.go",
	old:  "if r.Latest ||",
	new:  "if true ||",
	pkg:  "internal/tiered/restore",
	test: "TestALossNeedsTheUsersChoice",
}, {
	name: "a restore to a time goes on in another history",
	file: "tiered/restore/earlier.go",
	old:  "case continues(s, last, saved):",
	new:  "case true:",
	pkg:  "internal/tiered/restore",
	test: "TestATimeChoosesOneHistoryAsFarAsItGoes",
}, {
	name: "a client gets a schema id before the controllers do",
	file: "registry/store/highest_ids.go",
	old:  "if !s.saved.Load().failing {",
	new:  "if false {",
	pkg:  "internal/registry/store",
	test: "TestIDsOutlastALossThatNoBrokerHasSeen",
}, {
	name: "the registry writes beside one in another group",
	file: "registry/store/other_groups.go",
	old:  "!basis.hasOtherWriter",
	new:  "true",
	pkg:  "internal/registry/store",
	test: "TestARegistryInAnotherGroupStopsWritesOnceItHasWritten",
}}
