package restore

import (
	"errors"
	"strings"
	"testing"

	"gregor/internal/metadata"
	"gregor/internal/protocol/record"
	"gregor/internal/registry/subjects"
	"gregor/internal/tiered/admin"
	"gregor/internal/tiered/backup"
)

// historyFrom builds a log from text that has one word per offset:
//   - "key=value" is a record.
//   - "key" is a tombstone.
//   - "noop" is a no-op record.
//   - "-" is an offset without a record.
func historyFrom(text string) *history {
	h := &history{}
	for offset, word := range strings.Fields(strings.ReplaceAll(text, "noop", subjects.NoopKey)) {
		if word == "-" {
			continue
		}
		key, rest, hasValue := strings.Cut(word, "=")
		var value []byte
		if hasValue {
			value = []byte(rest)
		}
		builder := record.NewBuilder(record.BuilderOptions{BaseOffset: int64(offset)})
		builder.Append(0, []byte(key), value)
		h.add(builder.Build())
	}
	return h
}

func TestSchemasKeepTheirOffsetsWhereverARestoreGoesOn(t *testing.T) {
	want := []string{subjects.NoopKey, subjects.NoopKey, "a", subjects.NoopKey, "b", "a"}
	for first := range int64(len(want)) {
		next := first
		for r := range historyFrom("- noop a=1 - b=2 a").from(first) {
			hasValue := next == 2 || next == 4
			if r.Offset != next || string(r.Key) != want[next] || (r.Value != nil) != hasValue {
				t.Errorf("from %d, offset %d gets %+v, want the key %s", first, next, r, want[next])
			}
			next++
		}
		if next != int64(len(want)) {
			t.Errorf("from %d the records end at %d, want %d", first, next, len(want))
		}
	}
}

func TestOnlyARestoreOfTheSameSchemasIsContinued(t *testing.T) {
	origin := historyFrom("- a=1 b=2 noop")
	for present, want := range map[string]bool{
		"":                 true,
		"noop":             true,
		"noop a=1":         true,
		"noop a=1 b=2 c=3": true,
		"- - b=2 a=4":      true,
		"a=1":              false,
		"noop a=9":         false,
		"noop noop":        false,
		"noop a=1 c=2":     false,
		"- - - - c=1":      false,
	} {
		if got := historyFrom(present).isRestoreOf(origin); got != want {
			t.Errorf("a topic with %q is continued: %v, want %v", present, got, want)
		}
	}
}

func TestALaterClusterCountsOnlyIfItContinuesTheSchemas(t *testing.T) {
	first := schemasSource{history: historyFrom("a=1 b=2"), needed: true}
	for later, wins := range map[string]bool{"a=1 b=2 c=3": true, "a=1": false, "x=1 y=2 z=3": false} {
		got, err := chooseSource([]schemasSource{first, {history: historyFrom(later)}})
		if err != nil || (got != first) != wins {
			t.Errorf("%q is chosen: %v, %v, want %v", later, got != first, err, wins)
		}
	}
	_, err := chooseSource([]schemasSource{first, {history: historyFrom("x=1"), needed: true}})
	if !errors.Is(err, errOtherHistories) {
		t.Errorf("topics of two registries get the error %v", err)
	}
}

func TestAPlanSaysThatAnOlderBackupLacksTheSchemas(t *testing.T) {
	id := metadata.UUID{1: 1}
	file := &backup.File{Topics: []backup.Topic{{Name: "orders", ID: backup.ID(id), Tiered: true}, {Name: "_schemas"}}}
	b := backup.Merge([]*backup.Cluster{{MetadataTopic: metadata.UUID{1: 9}, Files: []*backup.File{file}}})
	var plan Plan
	sources := (&restorer{catalog: &admin.Catalog{}, backup: b}).schemasSources(&plan, []*candidate{{saved: b.Topics[id]}})
	if len(plan.Notes) != 1 || !strings.Contains(plan.Notes[0], "has no schemas") || len(sources) != 1 {
		t.Errorf("the plan is %+v, want a note that the schemas are missing, and an empty source for skipping their ids", plan)
	}
}
