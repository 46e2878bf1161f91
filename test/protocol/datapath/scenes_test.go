package datapath

// scene is a named sequence of requests. The name is included in the names of the topics that the
// scene creates.
type scene struct {
	name string
	play func(*script)
}

var scenes = []scene{
	{"produce", produceScene},
	{"produce-errors", produceErrors},
	{"batches", batchesScene},
	{"record-offsets", recordOffsets},
	{"fetch", fetchScene},
	{"fetch-limits", fetchLimits},
	{"fetch-waits", fetchWaits},
	{"fetch-sessions", fetchSessions},
	{"many-sessions", manySessions},
	{"idempotence", idempotence},
	{"isolation", isolation},
	{"list-offsets", listOffsets},
	{"leader-epochs", leaderEpochs},
	{"delete-records", deleteRecords},
	{"other-versions", otherVersions},
	{"random", randomScene},
}
