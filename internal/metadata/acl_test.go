package metadata

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// A delta must list the changed ACLs, whether it was built by applying records or by comparing two
// images.
func TestADeltaListsTheChangedACLs(t *testing.T) {
	apply := func(base *Image, records ...Record) (*Delta, *Image) {
		d := NewDelta(base)
		for _, r := range records {
			if err := d.Apply(r); err != nil {
				t.Fatal(err)
			}
		}
		return d, d.Image(base.Offset()+1, 1)
	}
	acl := func(id byte, name string) Record { return &AccessControlEntryRecord{ID: UUID{id}, ResourceName: name} }
	remove := func(id byte) Record { return &RemoveAccessControlEntryRecord{ID: UUID{id}} }
	_, first := apply(NewImage("c"), acl(1, "a"), acl(2, "b"), acl(3, "c"))
	fromRecords, second := apply(first, remove(1), acl(4, "d"), remove(3), acl(3, "e"))
	const want = "- d; a -; c e"
	for what, d := range map[string]*Delta{"records": fromRecords, "another image": DeltaBetween(first, second)} {
		var got []string
		for old, now := range d.ACLs() {
			names := []string{"-", "-"}
			for i, r := range []*AccessControlEntryRecord{old, now} {
				if r != nil {
					names[i] = r.ResourceName
				}
			}
			got = append(got, strings.Join(names, " "))
		}
		slices.Sort(got)
		if text := strings.Join(got, "; "); text != want {
			t.Errorf("from %s: %s, want %s", what, text, want)
		}
		if d.IsEmpty() {
			t.Errorf("from %s: the delta says that nothing changed", what)
		}
	}
	again := replayed(t, second)
	if got, want := fmt.Sprint(slices.Collect(again.Image(2, 1).ACLs())), fmt.Sprint(slices.Collect(second.ACLs())); got != want {
		t.Errorf("a snapshot has %s, want %s", got, want)
	}
}
