package zkdata

import (
	"strconv"
	"testing"

	"gregor/internal/metadata"
)

func TestAChangedQuotaTouchesOnlyItsZnodes(t *testing.T) {
	image := metadata.NewImage("c")
	znodes := ClientZnodes{}
	change := func(client int, remove bool) (before, after int) {
		d := metadata.NewDelta(image)
		entity := []metadata.QuotaEntity{{EntityType: "user"}, {EntityType: "client-id", EntityName: new(strconv.Itoa(client))}}
		if err := d.Apply(&metadata.ClientQuotaRecord{Entity: entity, Key: "request_percentage", Value: 1, Remove: remove}); err != nil {
			t.Fatal(err)
		}
		image = d.Image(0, 0)
		old, now := znodes.Advance(d.Base(), image)
		return len(old), len(now)
	}
	for client := range 100 {
		change(client, false)
	}
	if before, after := change(7, true); before != 3 || after != 2 {
		t.Errorf("%d znodes become %d, want the client and its two parents, which stay", before, after)
	}
}
