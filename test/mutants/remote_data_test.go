package mutants

// remoteData has mistakes with which the tasks of tiered storage would lose records.
var remoteData = []mutation{{
	name: "an unfinished remote copy is deleted although it may still finish",
	file: "tiered/tasks/plan_delete.go",
	old:  "if s.Last < coveredEnd {",
	new:  "if s.Last < coveredEnd || true {",
	pkg:  "internal/tiered/tasks",
	test: "TestCopyWhoseLastRecordIsInDoubtIsNotDeleted",
}, {
	name: "the log start passes a gap that nobody has deleted",
	file: "tiered/tasks/plan_delete.go",
	old:  "min(gap.end, f.view.DeletedEnd(f.lineage))",
	new:  "gap.end",
	pkg:  "internal/tiered/tasks",
	test: "TestGapThatNobodyHasDeletedStopsRetention",
}, {
	name: "an empty leader deletes the remote segments of earlier epochs",
	file: "tiered/tasks/plan_delete.go",
	old:  "len(l.Epochs) == 0 || l.Start == 0 ||",
	new:  "len(l.Epochs) == 0 ||",
	pkg:  "internal/tiered/tasks",
	test: "TestEmptyReplicaThatIsElectedUncleanlyKeepsTheOnlyCopy",
}, {
	name: "a former leader deletes remote segments without asking the controller",
	file: "tiered/tasks/delete.go",
	old:  "if t.o.AwaitMetadata != nil {",
	new:  "if false {",
	pkg:  "internal/tiered/tasks",
	test: "TestFormerLeaderWithOldSettingsDeletesNothing",
}, {
	name: "objects go before the catalog knows of their deletion",
	file: "tiered/tasks/delete.go",
	old:  "t.record(ctx, tiered.DeleteStarted, unmarked...)",
	new:  "t.record(ctx, tiered.DeleteStarted, unmarked[:0]...)",
	pkg:  "internal/tiered/tasks",
	test: "TestLeaderDiesAtEachStepOfADeletion",
}, {
	name: "a topic that the metadata lacks counts as deleted",
	file: "tiered/tasks/sweep.go",
	old:  "(view.PartitionDeleted() || t.sweeper.sawDeleted(id.TopicID)) && !t.o",
	new:  "!t.o",
	pkg:  "internal/tiered/tasks",
	test: "TestTopicThatTheMetadataMerelyLacksKeepsItsSegments",
}, {
	name: "a cluster that only reads records the deletion of its topic",
	file: "tiered/tasks/sweep.go",
	old:  "errors.Is(err, owner.ErrNotOwner) {",
	new:  "errors.Is(err, owner.ErrUnreadable) {",
	pkg:  "internal/tiered/tasks",
	test: "TestTopicThatAReadingClusterDeletesIsKeptAfterItsTakeover",
}, {
	name: "segments count as copied that are in another store",
	file: "tiered/tasks/plan_copy.go",
	old:  "case trusts(s.Broker):",
	new:  "case true:",
	pkg:  "internal/tiered/tasks",
	test: "TestBrokerWithAnotherStoreKeepsItsSegmentsAndDoesNotGoOn",
}, {
	name: "an upload ends without asking who owns the prefix",
	file: "tiered/tasks/copy.go",
	old:  "if r.left == 0 {",
	new:  "if false {",
	pkg:  "internal/tiered/tasks",
	test: "TestClusterThatLosesItsPrefixDuringAnUploadWritesNoObject",
}}
