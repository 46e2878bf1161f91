package layout

import (
	"reflect"
	"testing"

	"gregor/internal/storage/objstore/storetest"
)

func FuzzManifest(f *testing.F) {
	store := pluginStore(f)
	for _, kind := range kinds {
		f.Add(object(f, store, keysAt(kind+"/"+segmentPath(golden(f).segment)).Manifest))
	}
	var z zstdCodec
	f.Fuzz(func(t *testing.T, data []byte) {
		m, err := decodeManifest(data, &z)
		if err != nil {
			return
		}
		encoded, err := m.encode(&z)
		if err != nil {
			t.Fatal(err)
		}
		again, err := decodeManifest(encoded, &z)
		if err != nil || !reflect.DeepEqual(again, m) {
			t.Fatalf("%+v is encoded as %s, which is read as %+v, %v", m, encoded, again, err)
		}
	})
}

// FuzzObjects reads a remote segment whose records, indexes and manifest are arbitrary bytes.
func FuzzObjects(f *testing.F) {
	src := golden(f)
	for _, kind := range []string{"plain", "compressed"} {
		o := optionsOf(f, kind)
		ours := storetest.NewMemory()
		b := New(ours, o)
		src.upload(f, b)
		keys := b.Keys(src.segment)
		for _, store := range []*storetest.Memory{ours, pluginStore(f)} {
			f.Add(object(f, store, keys.Log), object(f, store, keys.Indexes), object(f, store, keys.Manifest))
		}
	}
	store := storetest.NewMemory()
	b := New(store, Options{})
	keys := b.Keys(src.segment)
	f.Fuzz(func(t *testing.T, records, indexes, manifest []byte) {
		store.SetBytes(keys.Log, records)
		store.SetBytes(keys.Indexes, indexes)
		store.SetBytes(keys.Manifest, manifest)
		if b.Verify(t.Context(), src.segment) != nil {
			return
		}
		if _, err := readAll(b, src.segment); err != nil {
			t.Fatalf("a verified segment cannot be read: %v", err)
		}
	})
}

func FuzzChunkSizes(f *testing.F) {
	f.Add(encodeSizes([]int64{7}))
	f.Add(encodeSizes([]int64{300, 70_000, 300, 1}))
	f.Fuzz(func(t *testing.T, list []byte) {
		sizes, ok := decodeSizes(list)
		if !ok {
			return
		}
		if again, ok := decodeSizes(encodeSizes(sizes)); !ok || len(again) != len(sizes) {
			t.Fatalf("%v is read back as %v", sizes, again)
		}
	})
}

func FuzzKeys(f *testing.F) {
	b := New(nil, Options{Prefix: "p/"})
	s := golden(f).segment
	f.Add(b.Keys(s).Log, encodeCustom([]CustomField{RemoteSize, ObjectPrefix, ObjectKey}, 1, "p/", segmentPath(s)))
	f.Fuzz(func(t *testing.T, key string, custom []byte) {
		s, kind, ok := b.ParseKey(key)
		if ok && "p/"+segmentPath(s)+string(kind) != key {
			t.Fatalf("%q is parsed as %+v", key, s)
		}
		s.Custom = custom
		if _, err := decodeCustom(custom); err != nil && b.Keys(s) != b.configuredKeys(s) {
			t.Fatalf("the unreadable custom metadata %q changes the keys", custom)
		}
	})
}
