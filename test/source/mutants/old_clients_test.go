package mutants

// oldClients lists deliberate bugs in the service for old clients.
var oldClients = []mutation{
	{"give damaged records a new checksum for an old consumer", "broker/convert/down.go",
		"b.CheckCRC(); err != nil", "b.CheckCRC(); false",
		"internal/broker/convert", "TestDamagedBatchGetsNoNewChecksum"},
	{"go on with the next batch after a message that did not fit", "broker/convert/down.go",
		"err != nil || w.full", "err != nil",
		"internal/broker/convert", "TestConsumerGetsEachRecordOnceWithAnyLimit"},
	{"let an old consumer read any topic", "broker/fetch/old.go",
		"c.authorize()", "",
		"internal/broker", "TestOldVersionsNeedTheUsualPermissions"},
}
