package nodes

// lostRecords lists the failure messages by which the simulation reports data loss. They come from
// the check that every record still has a copy, or from a consumer that notices the loss first.
var lostRecords = []string{"a last copy is gone", "the log start is too high", "a wrong record is served", "an acknowledged record is lost"}

var ignoreLook = change("tiered/tasks/offload.go", "t.o.Bucket.Probe(ctx, s); err != nil {",
	"t.o.Bucket.Probe(ctx, s); false && err != nil {")

var lastCopyMutations = []tieredMutation{
	{"a copy of the cluster owns the store", "copy-of-cluster", lostRecords,
		change("tiered/owner/admission.go", "slices.Contains(claim.writers, g.Self)", "true")},
	{"an old copy takes over from a stopped cluster", "copy-of-cluster", lostRecords,
		change("tiered/owner/admission.go", "if !has {", "if false && !has {")},
	{"copied files take over from a stopped cluster", "copy-of-cluster", lostRecords,
		change("tiered/owner/files.go", "w.Files.overlaps(e.Self.Files)", "true")},
	{"a local segment goes without a look at its copy", "emptied-bucket", lostRecords, ignoreLook},
	{"a recovered partition ignores the store", "lost-partition", lostRecords,
		change("storage/replica/tier_resume.go", "if mayLack && !restoring {", "if false && mayLack {")},
	{"the list of remote segments may not use the reserve", "full-disk", []string{"a full disk does not free itself"},
		change("storage/log/logdirs/space.go", " || logreport.FreesSpace(topic) {\n\t\treturn nil\n\t}\n\tusesReserve := ",
			" {\n\t\treturn nil\n\t}\n\tusesReserve := false && ")},
	{"a broker that differs gets replicas", "balance", lostRecords,
		change("admin/balance/plan/differences.go", "if d == nil || from == to {", "if true {")},
	{"the protection ignores inherited settings", "protection", []string{"the protection does not hold"},
		change("controller/protection.go", "if before == after {", "if true {")},
	{"the trash gives way on any disk", "trash", []string{"the trash gives way without need"},
		change("storage/log/logdirs/trash.go", "return max(reserve, ", "return max(total, reserve, ")},
	{"a deleted topic does not go into the trash", "trash", append([]string{"does not come back"}, lostRecords...),
		change("controller/trash.go", "if d.trash.retentionMs == 0 ||", "if true ||")},
}
