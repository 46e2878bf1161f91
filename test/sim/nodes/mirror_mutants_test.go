package nodes

var mirrorMutations = []tieredMutation{
	{"an opened log keeps the source's producers", "", []string{"an acknowledged record is dropped"},
		change("storage/log/producer/table.go", "if openEpoch > 0 && ps.leaderEpoch", "if false && ps.leaderEpoch")},
	{"a failover leaves transactions open", "", []string{"read_committed is blocked"},
		change("storage/replica/mirror.go", "if hasOwnRecords && !t.precedes(m.Stop) {", "if true || hasOwnRecords {")},
	{"offsets are copied beyond the end", "", []string{"a copied offset is beyond the end"},
		change("mirror/follow/offsets.go", "min(c.Offset, end.Offset)", "c.Offset")},
	{"a closed topic takes records", "", []string{"a closed topic takes a record", "no prefix"},
		change("storage/replica/mirror.go", "case m.IsClosed():", "case false:")},
	{"a reverse keeps the second history", "", []string{"a reverse has lost records", "no prefix"},
		change("storage/replica/mirror_reverse.go", "if l.EndOffset() <= cut {", "if true {")},
	{"a new leader does not compare its last batch", "restored-source", []string{"a source that has lost records is followed"},
		change("mirror/copier/cursor.go", "case !c.IsVerified && at.End > max(at.Start, c.SourceStart):", "case false:")},
}

// interruptedMutations show only if a command is interrupted at one certain step.
var interruptedMutations = []tieredMutation{
	{"a repeated promotion copies no offsets", "", []string{"a promotion has lost offsets"},
		change("mirror/operate/promote.go", "MirrorEnded && len(p.selected(v)) == 0", "MirrorEnded")},
}
