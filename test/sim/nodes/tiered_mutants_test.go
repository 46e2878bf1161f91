package nodes

import (
	"slices"

	"gregor/test/source/mutants"
)

// tieredMutation is a deliberate bug in the tiered storage code, for mutation testing. It also
// lists the simulated faults that expose the bug, and the expected failure messages.
type tieredMutation struct {
	name     string
	troubles string   // the faults to simulate, as a value for -nodes.mistakes
	findings []string // the failure message must contain one of these
	changes  []mutants.Change
}

var tieredMutations = []tieredMutation{
	{"local retention does not wait for the copy", "store-down", []string{"deleted without a copy"},
		change("storage/log/remote_retention.go", "return max(floor(list, max(stored, l.start.Load())), 0)", "return len(list) - 1")},
	{"a copy is committed although its upload has failed",
		"store-faults", []string{"deleted without a copy", "does not serve", "records stay on a disk"},
		slices.Concat(ignoreLook, change("tiered/tasks/copy.go", "s.Custom, err = t.upload(ctx, s, source)",
			"s.Custom, _ = t.upload(ctx, s, source)"))},
	{"remote bytes are not checked", "store-faults", []string{"wrong bytes are served", "a wrong record is served", "a search by time"},
		change("tiered/layout/records.go", "if r.o.trailer != nil && checksum(block) !=", "if false && checksum(block) !=")},
	{"the segments of an unclean election's loser count", "unclean-election",
		[]string{"a wrong record is served", "deleted without a copy", "records stay on a disk", "does not serve its records"},
		change("tiered/catalog/lineage.go", "if ours == theirs {", "if true || ours == theirs {")},
	{"an unclean leader ignores the store", "lost-partition,unclean-election", []string{"a wrong record is served", "but record"},
		change("storage/replica/tier_resume.go", "if mayLack && !restoring {", "if false && mayLack {")},
	{"a deletion counts as finished although the store has failed", "store-faults", []string{"objects stay in the store"},
		change("tiered/tasks/delete.go", "err = t.o.Bucket.Delete(ctx, part...)", "_ = t.o.Bucket.Delete(ctx, part...)")},
	{"a log starts at its first segment after a restart", "power-failure", []string{"the log start is too high", "deleted without a copy"},
		change("storage/log/remote_start.go", "l.applyRemoteNote(note, list[0].base)", "l.start.Store(list[0].base)")},
}
