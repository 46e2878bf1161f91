package metadata

import (
	"fmt"
	"testing"
)

func TestOlderCommitsBelongToTheLastTopicThatRanBesideAnOlderBroker(t *testing.T) {
	first, second, third := UUID{1}, UUID{2}, UUID{3}
	older := &RegisterBrokerRecord{BrokerID: 1}
	fencedOlder := &RegisterBrokerRecord{BrokerID: 1, Fenced: true}
	upgrade := &RegisterBrokerRecord{BrokerID: 1, Features: []RecordFeature{{TrashFeature, 0, 1}}}
	create := func(id UUID) Record { return &TopicRecord{Name: "t", TopicID: id} }
	erase := func(id UUID) Record { return &RemoveTopicRecord{TopicID: id} }
	trash := func(id UUID) Record { return &RemoveTopicRecord{TopicID: id, ExpiresMs: 1} }
	createU := &TopicRecord{Name: "u", TopicID: second}
	restoreU := &TopicRecord{Name: "t", TopicID: second, FormerName: new("u")}
	for name, c := range map[string]struct {
		records []Record
		want    UUID
	}{
		"no topic":              {[]Record{older, upgrade}, ZeroUUID},
		"no deletion":           {[]Record{older, create(first), upgrade}, first},
		"never an older broker": {[]Record{upgrade, create(first), erase(first), create(second)}, second},
		"replaced early":        {[]Record{older, create(first), erase(first), create(second), upgrade}, second},
		"deleted early":         {[]Record{older, create(first), erase(first), upgrade, create(second)}, first},
		"replaced twice": {
			[]Record{older, create(first), upgrade, trash(first), create(second), erase(second), create(third)}, first,
		},
		"fenced older broker":      {[]Record{older, create(first), fencedOlder, erase(first), create(second), fencedOlder}, first},
		"late rollback":            {[]Record{older, create(first), upgrade, trash(first), create(second), older, upgrade}, second},
		"early rollback":           {[]Record{older, create(first), upgrade, trash(first), older, upgrade, create(second)}, first},
		"restored under the name":  {[]Record{older, createU, upgrade, trash(second), restoreU}, ZeroUUID},
		"restored, trash lost":     {[]Record{fencedOlder, restoreU}, ZeroUUID},
		"rollback after a restore": {[]Record{older, createU, upgrade, trash(second), restoreU, older, fencedOlder}, second},
	} {
		for split := range len(c.records) + 1 {
			snapshot := throughSnapshot(t, imageAfter(t, NewImage("c"), c.records[:split]...))
			caughtUp := DeltaBetween(NewImage("c"), snapshot).Image(0, 0)
			if got := imageAfter(t, caughtUp, c.records[split:]...).TopicOfOlderCommits("t"); got != c.want {
				t.Errorf("%s, with a snapshot after %d records: got %v, want %v", name, split, got, c.want)
			}
		}
	}
}

func TestOnlyTheEarliestFormerOwnersAreKept(t *testing.T) {
	records := []Record{&RegisterBrokerRecord{Fenced: true}}
	for n := range maxFormerOwners + 1 {
		records = append(records, &TopicRecord{Name: fmt.Sprint(n), TopicID: UUID{1}}, &RemoveTopicRecord{TopicID: UUID{1}})
	}
	image := throughSnapshot(t, imageAfter(t, NewImage("c"), records...))
	for n, want := range map[int]UUID{0: {1}, maxFormerOwners - 1: {1}, maxFormerOwners: ZeroUUID} {
		if got := image.TopicOfOlderCommits(fmt.Sprint(n)); got != want {
			t.Errorf("deletion %d: got %v, want %v", n, got, want)
		}
	}
}
