package source

import (
	"testing"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/tiered/backup"
)

func TestOffsetsDoNotCountIfTheCoordinatorsHaveSeenTheirTopicGo(t *testing.T) {
	delta := metadata.NewDelta(metadata.NewImage("c"))
	if err := delta.Apply(&metadata.TopicRecord{Name: ident.OffsetsTopic, TopicID: metadata.UUID{1: 1}}); err != nil {
		t.Fatal(err)
	}
	image := delta.Image(1, 0)
	b := Broker{GroupsImage: func() *metadata.Image { return image }}
	_, err := b.shards(t.Context(), image, map[string]backup.ID{"deleted": {1: 2}}, time.Time{})
	if err == nil {
		t.Error("the offsets count, although they may lack those of a topic that the same file has")
	}
}
