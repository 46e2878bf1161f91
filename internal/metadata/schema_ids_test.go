package metadata

import (
	"math"
	"slices"
	"testing"
)

func TestSchemaIDsOnlyRiseAndOutlastASnapshot(t *testing.T) {
	apply := func(d *Delta, r Record) {
		if err := d.Apply(r); err != nil {
			t.Fatal(err)
		}
	}
	live := NewDelta(NewImage("c"))
	for i, ids := range [][]SchemaID{{{":.c:", 4}}, {{"", 9}, {":.c:", 3}}, {{"", math.MaxInt32}}, nil} {
		apply(live, &ProducerIdsRecord{NextProducerID: int64(i + 1), HighestSchemas: ids})
	}
	loaded := NewDelta(NewImage("c"))
	for v := range live.Image(3, 0).Records() {
		apply(loaded, v.Record)
	}
	want := []SchemaID{{"", 9}, {":.c:", 4}}
	if got := loaded.Image(3, 0).SchemaIDs(); !slices.Equal(got, want) {
		t.Errorf("the ids are %v, want %v", got, want)
	}
}
