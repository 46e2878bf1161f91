package watch

import (
	"slices"
	"testing"

	"gregor/internal/base/health"
	"gregor/internal/metadata"
	"gregor/test/kit/problems"
)

func TestOnlyBrokersFarBelowTheOthersAreReported(t *testing.T) {
	for _, c := range []struct {
		name   string
		shares []share
		want   []string
	}{
		{"no topics", []share{{1, "", 0, 0}, {2, "", 0, 0}}, nil},
		{"one small topic", []share{{1, "", 2, 2}, {2, "", 1, 1}, {3, "", 0, 0}}, nil},
		{"a new broker", []share{{1, "", 3, 1}, {2, "", 3, 1}, {3, "", 3, 1}, {4, "", 0, 0}}, []string{"broker 4"}},
		{"a new broker in a new rack", []share{{1, "a", 80, 40}, {2, "b", 80, 40}, {3, "c", 0, 0}}, []string{"broker 3"}},
		{"a new broker that has got a new topic", []share{{1, "", 80, 40}, {2, "", 80, 40}, {3, "", 6, 2}}, []string{"broker 3"}},
		{"a small rack", []share{{1, "a", 90, 23}, {2, "b", 30, 22}, {3, "b", 30, 22}, {4, "b", 30, 23}}, nil},
		{"one broker leads all", []share{{1, "", 20, 20}, {2, "", 20, 0}}, []string{"broker 2"}},
		{"a little uneven", []share{{1, "", 100, 50}, {2, "", 60, 30}}, nil},
	} {
		var got []string
		judge(c.shares, func(p health.Problem) { got = append(got, p.Subject) })
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func after(t *testing.T, image *metadata.Image, records ...metadata.Record) *metadata.Image {
	t.Helper()
	delta := metadata.NewDelta(image)
	for _, r := range records {
		if err := delta.Apply(r); err != nil {
			t.Fatal(err)
		}
	}
	return delta.Image(image.Offset()+int64(len(records)), 1)
}

func TestImbalanceIsCountedOnceForEachImage(t *testing.T) {
	topic := metadata.UUID{1}
	image := after(t, metadata.NewImage("c"),
		&metadata.RegisterBrokerRecord{BrokerID: 1}, &metadata.RegisterBrokerRecord{BrokerID: 2},
		&metadata.TopicRecord{Name: "t", TopicID: topic})
	add := func(partition, broker int32) {
		image = after(t, image, &metadata.PartitionRecord{
			TopicID: topic, PartitionID: partition, Replicas: []int32{broker}, ISR: []int32{broker}, Leader: broker,
		})
	}
	for partition := range int32(minIdleGap) {
		add(partition, 1)
	}
	var imbalance Watcher
	look := func(report health.Report) { imbalance.Report(image, 1, report) }
	problems.Want(t, look, "imbalance broker 2")
	if first, again := imbalance.find(image, 1), imbalance.find(image, 1); &first[0] != &again[0] {
		t.Error("the same image was counted again")
	}
	add(minIdleGap, 2)
	problems.Want(t, look)
}

func TestBrokerWhoseCordonedDiskHasFailedCanStillTakeReplicas(t *testing.T) {
	open, failed := metadata.UUID{1}, metadata.UUID{2}
	image := after(t, metadata.NewImage("c"),
		&metadata.RegisterBrokerRecord{BrokerID: 1, LogDirs: []metadata.UUID{open, failed}},
		&metadata.BrokerRegistrationChangeRecord{BrokerID: 1, CordonedLogDirs: []metadata.UUID{failed}},
		&metadata.BrokerRegistrationChangeRecord{BrokerID: 1, LogDirs: []metadata.UUID{open}})
	if got := eligible(image); len(got) != 1 {
		t.Errorf("got the eligible brokers %v, want broker 1", got)
	}
}
