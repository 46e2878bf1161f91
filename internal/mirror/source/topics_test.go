package source

import (
	"slices"
	"testing"

	"gregor/internal/metadata"
	"gregor/internal/mirror"
)

func TestAViewGetsWhatOnlyAnotherBrokerKnows(t *testing.T) {
	topic := func(id byte, partitions int32) *Topic {
		return &Topic{SourceTopic: mirror.SourceTopic{ID: metadata.TextUUID{id}, Partitions: partitions}}
	}
	v := &View{Brokers: []int32{1}, Topics: map[string]*Topic{"grown": topic(1, 1), "here": topic(2, 3)}}
	other := &View{Brokers: []int32{1, 2}, Topics: map[string]*Topic{"grown": topic(1, 2), "here": topic(2, 1), "new": topic(3, 1)}}
	if err := v.add(other); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]int32{"grown": 2, "here": 3, "new": 1} {
		if got := v.Topics[name]; got == nil || got.Partitions != want {
			t.Errorf("topic %s is %+v, want %d partitions", name, got, want)
		}
	}
	if !slices.Equal(v.Brokers, []int32{1, 2}) {
		t.Errorf("the brokers are %v, want 1 and 2", v.Brokers)
	}
	if v.add(&View{Topics: map[string]*Topic{"new": topic(4, 1)}}) == nil {
		t.Error("a topic with two ids is accepted")
	}
}
