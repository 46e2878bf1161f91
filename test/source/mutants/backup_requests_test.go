package mutants

// backupRequests lists deliberate bugs in what the brokers do for gregor backup.
var backupRequests = []mutation{{
	name: "a lost tail of a restore becomes a gap",
	file: "storage/replica/backup_restore.go",
	old:  "end < part.From && part.Start < part.From",
	new:  "false",
	pkg:  "internal/node",
	test: "TestARestoreSkipsRepeatsAndRefusesWhatDoesNotFit",
}, {
	name: "a topic takes the batches of another backup",
	file: "storage/replica/backup_restore.go",
	old:  "m.Restore != part.Label ||",
	new:  "false ||",
	pkg:  "internal/node",
	test: "TestARestoreSkipsRepeatsAndRefusesWhatDoesNotFit",
}, {
	name: "consumers read half a restored topic",
	file: "storage/replica/tier_restore.go",
	old:  "!fromFollower && ld.mirrored.IsRestoring()",
	new:  "false",
	pkg:  "internal/node",
	test: "TestARestoredTopicIsClosedUntilItIsWhole",
}, {
	name: "half a restored topic is compacted",
	file: "node/settings/topic.go",
	old:  "c.MinCompactionLagMs = math.MaxInt64",
	new:  "c.MinCompactionLagMs = 0",
	pkg:  "internal/node",
	test: "TestRetentionAndCompactionWaitForTheEndOfARestore",
}, {
	name: "a restore takes the topic of a registry that has schemas",
	file: "controller/backup_restore.go",
	old:  "len(image.SchemaIDs()) > 0",
	new:  "false",
	pkg:  "internal/node",
	test: "TestARegistryServesRestoredSchemas",
}, {
	name: "a saved password replaces a newer one",
	file: "controller/backup_secrets.go",
	old:  "case old == nil:",
	new:  "case true:",
	pkg:  "internal/node",
	test: "TestSecretsMoveToAnotherClusterAndOverwriteNothing",
}, {
	name: "every user reads the secrets",
	file: "broker/backup.go",
	old:  "slices.Contains(b.config.Load().SuperUsers(), client.Client.Principal)",
	new:  "!slices.Contains(b.config.Load().SuperUsers(), \"\")",
	pkg:  "internal/node",
	test: "TestEachRequestOfABackupNeedsItsPermission",
}, {
	name: "a hold follows another at once",
	file: "broker/txn_hold.go",
	old:  "now.Before(h.notBefore)",
	new:  "false",
	pkg:  "internal/broker",
	test: "TestAHoldEndsByItselfAndIsFollowedByAPause",
}}
