package node

import (
	"slices"
	"testing"

	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
)

func TestOnlyTheRecordOfADeletionGivesUpRemoteSegments(t *testing.T) {
	id := ident.NewUUID()
	changed := func(image *metadata.Image, r metadata.Record) *metadata.Delta {
		delta := metadata.NewDelta(image)
		if err := delta.Apply(r); err != nil {
			t.Fatal(err)
		}
		return delta
	}
	empty := metadata.NewImage("cluster")
	before := changed(empty, &metadata.TopicRecord{Name: "orders", TopicID: id}).Image(0, 0)

	deletion := changed(before, &metadata.RemoveTopicRecord{TopicID: id})
	if got := deletedTopics(before, deletion); !slices.Equal(got, []metadata.UUID{id}) {
		t.Errorf("a deletion gives up the segments of %v, want those of %v", got, id)
	}
	if got := deletedTopics(before, metadata.DeltaBetween(before, empty)); len(got) > 0 {
		t.Errorf("a snapshot that lacks a topic gives up the segments of %v", got)
	}
}
