package metadata

import (
	"fmt"
	"reflect"
	"slices"
	"testing"
)

func TestExtendedDeltaEqualsOneOfAllRecords(t *testing.T) {
	a, b, c := UUID{1, 1}, UUID{2, 2}, UUID{3, 3}
	partition := func(topic UUID, id int32) Record {
		return &PartitionRecord{TopicID: topic, PartitionID: id, Replicas: []int32{1}, ISR: []int32{1}}
	}
	records := []Record{
		&TopicRecord{Name: "a", TopicID: a}, partition(a, 0), partition(a, 1), &RegisterBrokerRecord{BrokerID: 1},
		&PartitionChangeRecord{TopicID: a, PartitionID: 1}, &PartitionChangeRecord{TopicID: a}, partition(a, 2),
		&PartitionChangeRecord{TopicID: a, PartitionID: 1}, &PartitionChangeRecord{TopicID: a, PartitionID: 2},
		&TopicRecord{Name: "b", TopicID: b}, &BrokerRegistrationChangeRecord{BrokerID: 1, Fenced: 1}, &RemoveTopicRecord{TopicID: b},
		&ConfigRecord{ResourceType: 2, ResourceName: "a", Name: "retention.ms", Value: new("1")},
		&RemoveTopicRecord{TopicID: a}, &TopicRecord{Name: "a", TopicID: c}, &FeatureLevelRecord{Name: "f", FeatureLevel: 1},
	}
	deltaOf := func(base *Image, records []Record) *Delta {
		d := NewDelta(base)
		for _, r := range records {
			if err := d.Apply(r); err != nil {
				t.Fatal(err)
			}
		}
		d.Image(0, 0)
		return d
	}
	describe := func(d *Delta) string {
		text := fmt.Sprintln(d.IsEmpty(), slices.Collect(d.Configs()), d.Features())
		for td := range d.Topics() {
			text += fmt.Sprintln(td.ID(), td.Created(), td.Deleted(), td.Changed())
		}
		for _, bd := range d.Brokers() {
			text += fmt.Sprintln(bd.Old, bd.New)
		}
		return text
	}
	for from := range records {
		base := deltaOf(NewImage("c"), records[:from]).next
		extended := deltaOf(base, nil)
		for to := from; to < len(records); to++ {
			extended.Extend(deltaOf(extended.next, records[to:to+1]))
			if got, want := describe(extended), describe(deltaOf(base, records[from:to+1])); got != want {
				t.Fatalf("records %d to %d: got\n%swant\n%s", from, to, got, want)
			}
		}
		if extended.Extend(DeltaBetween(extended.next, base)) {
			t.Fatal("a delta of records was extended by a snapshot")
		}
	}
	if got := reflect.TypeFor[Delta]().NumField(); got != 15 {
		t.Errorf("a Delta has %d fields now; let Extend combine the new ones, and correct this number", got)
	}
}

func TestExtendKeepsADeletionWhoseIDIsUsedAgain(t *testing.T) {
	topic := &TopicRecord{Name: "t", TopicID: UUID{1}}
	first := NewDelta(imageAfter(t, NewImage("c"), topic))
	apply(t, first, &RemoveTopicRecord{TopicID: topic.TopicID})
	second := NewDelta(first.Image(1, 0))
	apply(t, second, topic)
	apply(t, second, &TopicRecord{Name: "u", TopicID: UUID{2}})
	second.Image(2, 0)
	if first.Extend(second) || !first.Topic(topic.TopicID).Deleted() || first.Topic(UUID{2}) != nil {
		t.Error("the delta of a deletion was extended by the creation of the same id")
	}
}
