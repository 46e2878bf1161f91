package check

import (
	"errors"
	"testing"

	"gregor/internal/metadata"
	"gregor/internal/storage/objstore"
	"gregor/internal/storage/objstore/storetest"
	"gregor/internal/tiered"
	"gregor/internal/tiered/inventory"
	"gregor/internal/tiered/layout"
	"gregor/test/kit"
)

func TestAnArchivedSegmentIsAFaultUnlessItWasBroughtBack(t *testing.T) {
	s := tiered.Segment{Partition: tiered.Partition{Topic: "events", TopicID: metadata.UUID{1: 1}}, ID: metadata.UUID{1: 2}}
	store := storetest.NewMemory()
	bucket := layout.New(store, layout.Options{})
	for _, key := range bucket.Keys(s).All() {
		store.SetBytes(key, []byte("v"))
	}
	listed, err := inventory.Take(t.Context(), bucket)
	kit.Must(t, err)
	listed.Segments[0].Archived = true
	c := &Check{bucket: bucket, listed: listed}
	for _, answer := range []error{errors.Join(objstore.ErrRefused, objstore.ErrArchived), nil} {
		store.SetDown(answer)
		found, err := c.examine(t.Context(), s)
		if err != nil || !errors.Is(found.damage, answer) {
			t.Errorf("if the store answers %v, the check finds %+v, %v", answer, found, err)
		}
	}
}
