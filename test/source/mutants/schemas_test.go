package mutants

// schemas lists deliberate bugs that would make the schema registry assign an id twice, or answer
// from stale state.
var schemas = []mutation{{
	name: "a decision about schemas is appended at another offset",
	file: "storage/log/append.go",
	old:  "at != nil && *at != end",
	new:  "false",
	pkg:  "internal/storage/log",
	test: "TestAppendAtAppendsOnlyAtTheEnd",
}, {
	name: "a decision about schemas is not made again for a newer state",
	file: "registry/store/write.go",
	old:  "if v.state != w.basis.state {",
	new:  "if w.basis.state == nil {",
	pkg:  "internal/registry/store",
	test: "TestStaleDecisionIsMadeAgain",
}, {
	name: "any client may append schemas",
	file: "broker/registry_clients.go",
	old:  "!b.caller(r).May(needed, topics, topic)",
	new:  "!b.caller(r).May(needed, topics, topic) && false",
	pkg:  "test/features/registry",
	test: "TestAppendSchemasOfAClientStoresOnlyWhatProduceWould",
}, {
	name: "a registry of its own accepts any password",
	file: "registry/standalone/login.go",
	old:  "!user.hasPassword(password)",
	new:  "!user.hasPassword(password) && false",
	pkg:  "internal/registry/standalone",
	test: "TestALoginNeedsTheCurrentPasswordAndARole",
}, {
	name: "the registry writes beside another",
	file: "registry/store/topic.go",
	old:  "if len(members) > 0 {",
	new:  "if false {",
	pkg:  "internal/registry/store",
	test: "TestRegistryThatStartsDuringAWriteStopsIt",
}, {
	name: "a change of schemas that may be stored is repeated",
	file: "registry/store/write.go",
	old:  "case inDoubt:",
	new:  "case inDoubt && false:",
	pkg:  "internal/registry/store",
	test: "TestWriteInDoubtIsNotRepeated",
}, {
	name: "a read of schemas uses an earlier round",
	file: "registry/store/store.go",
	old:  "if v.round > begun {",
	new:  "if v.round >= begun && v.state != nil {",
	pkg:  "internal/registry/store",
	test: "TestReadDoesNotUseARoundThatBeganBeforeIt",
}, {
	name: "a deletion is acknowledged while other brokers serve the schema",
	file: "registry/store/write.go",
	old:  "time.Sleep(lease)",
	new:  "time.Sleep(0)",
	pkg:  "internal/registry/store",
	test: "TestRecentNeverHasASchemaWhoseDeletionWasAcknowledged",
}, {
	name: "a new leader's schemas are not compared with the known ones",
	file: "registry/store/reader.go",
	old:  "if l != r.leadership && end == r.position.Offset {",
	new:  "if false {",
	pkg:  "internal/registry/store",
	test: "TestLostRecordsLeaveTheStateAndAreReported",
}}
