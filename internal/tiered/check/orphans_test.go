package check

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"gregor/internal/metadata"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/objstore/storetest"
	"gregor/internal/tiered"
	"gregor/internal/tiered/admin"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/inventory"
	"gregor/internal/tiered/layout"
	"gregor/internal/tiered/owner"
	"gregor/test/kit"
)

func TestSegmentsThatSomebodyMayNeedAreNotDeleted(t *testing.T) {
	p := tiered.Partition{Topic: "events", TopicID: metadata.UUID{1: 1}}
	s := tiered.Segment{Partition: p, ID: metadata.UUID{1: 2}, Last: 9, Epochs: []logfile.EpochStart{{}}}
	for _, c := range []struct {
		name      string
		writtenAt string // the segment's object key prefix; the checked cluster uses "x"
		change    func(*Check)
		deleted   bool
	}{
		{name: "an orphan", writtenAt: "x", deleted: true},
		{name: "a cluster with a longer prefix", writtenAt: "x2"},
		{name: "a cluster in a folder", writtenAt: "x/b/"},
		{name: "a copy that began during the listing", writtenAt: "x", change: func(c *Check) {
			kit.Must(t, c.catalog.Apply(catalog.Record{Kind: catalog.AddSegment, Segment: s}))
		}},
		{name: "a catalog that lacks records", writtenAt: "x", change: func(c *Check) { c.catalog.Incomplete = errors.New("deleted") }},
		{name: "a partition with a gap", writtenAt: "x", change: func(c *Check) {
			c.logs.doubt = map[tiered.Partition]string{p.Unnamed(): "gap"}
		}},
		{name: "another owner", writtenAt: "x", change: func(c *Check) { c.NotOwner = "another one" }},
	} {
		store := storetest.NewMemory()
		keys := layout.New(store, layout.Options{Prefix: c.writtenAt}).Keys(s).All()
		for _, key := range append(keys, c.writtenAt+owner.ClaimName) {
			kit.Must(t, store.Put(t.Context(), key, strings.NewReader("v"), 1))
		}
		check := &Check{
			o:       Options{UnknownTopics: true},
			bucket:  layout.New(store, layout.Options{Prefix: "x"}),
			catalog: &admin.Catalog{},
			cluster: &admin.Cluster{Topics: map[string]*admin.Topic{p.Topic: {ID: p.TopicID}}},
		}
		var err error
		check.listed, err = inventory.Take(t.Context(), check.bucket)
		kit.Must(t, err)
		if c.change != nil {
			c.change(check)
		}
		check.findOrphans()
		if deleted := len(check.Orphans) > 0 && check.Orphans[0].Kept == ""; deleted != c.deleted {
			t.Errorf("%s: the orphans are %+v, want one to be deleted: %v", c.name, check.Orphans, c.deleted)
		}
	}
}

func TestNoOrphanIsDeletedUnlessAWriterAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := storetest.NewMemory()
		_, err := owner.Replace(t.Context(), store, "", owner.Claim{}, owner.Cluster{MetadataTopic: metadata.UUID{1: 1}}, catalog.Token{})
		kit.Must(t, err)
		check := &Check{Report: Report{Orphans: []Orphan{{}}}, bucket: layout.New(store, layout.Options{})}
		if err := check.DeleteOrphans(t.Context()); !errors.Is(err, owner.ErrSilent) {
			t.Errorf("the tool is told %v, want %v", err, owner.ErrSilent)
		}
	})
}
