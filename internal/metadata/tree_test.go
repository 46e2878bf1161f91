package metadata

import (
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// The tree is copy-on-write. Each version must keep the same contents as a plain map that received
// the same changes, even after later versions are modified.
func TestTreeIsASortedMapWithVersions(t *testing.T) {
	keys := rapid.Map(rapid.SliceOfN(rapid.SampledFrom([]byte{0, 'a', 0xff}), 0, 4), func(b []byte) string { return string(b) })
	rapid.Check(t, func(t *rapid.T) {
		trees, plain := []tree[*string]{{}}, []map[string]*string{{}}
		for i := range 5 {
			next, want, o := trees[i], maps.Clone(plain[i]), new(owner)
			for _, key := range rapid.SliceOf(keys).Draw(t, "keys") {
				if rapid.Bool().Draw(t, "delete") {
					deleteKey(&next, o, key)
					delete(want, key)
				} else {
					setValue(&next, o, key, &key)
					want[key] = &key
				}
			}
			trees, plain = append(trees, next), append(plain, want)
		}
		for i := range trees {
			checkTree(t, trees[i], plain[i], keys.Draw(t, "first"))
			patched := maps.Clone(plain[i/2])
			for old, now := range changes(trees[i/2], trees[i]) {
				switch {
				case old == now || now != nil && patched[*now] != old:
					t.Fatalf("version %d has no change from %v to %v", i, old, now)
				case now == nil:
					delete(patched, *old)
				default:
					patched[*now] = now
				}
			}
			if !maps.Equal(patched, plain[i]) {
				t.Fatalf("the changes lead to %v, want %v", patched, plain[i])
			}
		}
	})
}

func checkTree(t *rapid.T, got tree[*string], want map[string]*string, first string) {
	if all := maps.Collect(entriesFrom(got, "")); !maps.Equal(all, want) || got.size != len(want) || valueAt(got, first) != want[first] {
		t.Fatalf("the tree has %v, the size %d, and %v at %q, want %v", all, got.size, valueAt(got, first), first, want)
	}
	var keys []string
	for key := range entriesFrom(got, first) {
		keys = append(keys, *valueAt(got, key))
	}
	wantKeys := slices.DeleteFunc(slices.Sorted(maps.Keys(want)), func(key string) bool { return key < first })
	if !slices.Equal(keys, wantKeys) {
		t.Fatalf("from %q on the tree has %q, want %q", first, keys, wantKeys)
	}
}
