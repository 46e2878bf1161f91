package metadata

import (
	"fmt"
	"maps"
	"testing"
)

func imageAfter(t *testing.T, base *Image, records ...Record) *Image {
	t.Helper()
	d := NewDelta(base)
	for _, r := range records {
		if err := d.Apply(r); err != nil {
			t.Fatal(err)
		}
	}
	return d.Image(base.Offset()+1, 1)
}

func TestIndexesFollowRecordsAndSnapshots(t *testing.T) {
	register := func(id int32, feature string, level int16) Record {
		return &RegisterBrokerRecord{BrokerID: id, Features: []RecordFeature{{feature, 0, level}}}
	}
	validate := func(kind ConfigKind, value string) Record {
		return &ConfigRecord{int8(kind), "t", KeyValidationKey, &value}
	}
	image := imageAfter(t, NewImage("c"), &TopicRecord{Name: "t", TopicID: UUID{1}})
	for i, step := range []struct {
		records []Record
		// want has three parts:
		//   - the id of a broker that supports the feature "f", or -1
		//   - the name of a topic that has key validation enabled
		//   - the number of topics that have configs
		want string
	}{
		{[]Record{register(1, "f", 0), register(2, "ff", 1), validate(GroupConfig, "true")}, `-1 "" 0`},
		{[]Record{register(4, "f", 1), register(3, "f", 1), validate(TopicConfig, "true")}, `3 "t" 1`},
		{[]Record{&FenceBrokerRecord{ID: 3}, validate(TopicConfig, "false")}, `3 "" 1`},
		{[]Record{register(3, "g", 1), validate(TopicConfig, "true")}, `4 "t" 1`},
		{[]Record{&UnregisterBrokerRecord{BrokerID: 4}, &RemoveTopicRecord{TopicID: UUID{1}}}, `-1 "" 0`},
	} {
		before := image
		image = imageAfter(t, before, step.records...)
		for _, one := range []*Image{image, DeltaBetween(before, image).Image(0, 0), DeltaBetween(NewImage("c"), image).Image(0, 0)} {
			supporter := int32(-1)
			if b := one.BrokerSupporting("f"); b != nil {
				supporter = b.ID
			}
			if got := fmt.Sprintf("%d %q %d", supporter, one.ValidatedTopic(),
				len(maps.Collect(one.ConfigsOf(TopicConfig)))); got != step.want {
				t.Errorf("step %d: got %s, want %s", i, got, step.want)
			}
		}
	}
}

func TestAllocationsOfALargeImage(t *testing.T) {
	const topics = 1000
	var records []Record
	for i := range topics {
		id := UUID{byte(i), byte(i >> 8)}
		records = append(records, &TopicRecord{Name: fmt.Sprint("topic-", i), TopicID: id}, &PartitionRecord{TopicID: id})
	}
	image := imageAfter(t, NewImage("c"), records...)
	for _, c := range []struct {
		what  string
		limit float64
		do    func()
	}{
		{"loading it", 15 * topics, func() { imageAfter(t, NewImage("c"), records...) }},
		{"the delta for a new publisher", 30, func() { _, _ = image.DeltaFromEmpty() }},
		{"a change of one partition", 50, func() { imageAfter(t, image, records[topics+1]) }},
		{"lookups", 0, func() {
			image.Topic("topic-7")
			image.TopicByID(UUID{7})
			image.Broker(7)
			image.Config(TopicConfig, "topic-7")
		}},
	} {
		if got := testing.AllocsPerRun(2, c.do); got > c.limit {
			t.Errorf("%s takes %.0f allocations, want at most %.0f", c.what, got, c.limit)
		}
	}
}
