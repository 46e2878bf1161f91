package restore

import (
	"testing"

	"gregor/internal/metadata"
	"gregor/internal/tiered"
	"gregor/internal/tiered/backup"
	"gregor/internal/tiered/inventory"
)

func TestATopicHasTheSegmentsOfAllItsNames(t *testing.T) {
	listed := &inventory.Inventory{}
	for _, name := range []string{"first", "second"} {
		listed.Segments = append(listed.Segments, &inventory.Stored{
			Key: inventory.Key{Partition: tiered.Partition{Topic: name, TopicID: metadata.UUID{1: 1}}},
		})
	}
	if all := candidatesOf(&backup.Backup{}, listed); len(all) != 1 || len(all[0].stored[0]) != 2 {
		t.Errorf("the topics are %+v, want one with both segments", all)
	}
}
