package layout

import (
	"bytes"
	"context"
	"crypto/x509"
	"encoding/binary"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"gregor/internal/metadata"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/objstore/storetest"
	"gregor/internal/tiered"
	"gregor/test/kit"
)

const fixtures = "testdata/plugin-1.0.0/"

var (
	kinds      = []string{"plain", "compressed", "encrypted", "compressed-encrypted"}
	allIndexes = []Index{Offsets, Times, Producers, Epochs, Transactions}
)

func readFile(t testing.TB, path string) []byte {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func javaUUID(high, low int64) (id metadata.UUID) {
	binary.BigEndian.PutUint64(id[:], uint64(high))
	binary.BigEndian.PutUint64(id[8:], uint64(low))
	return id
}

// source is a segment before it is uploaded.
type source struct {
	segment tiered.Segment
	records []byte
	indexes log.SegmentIndexes
}

// golden returns the log segment from which the golden files of these tests were generated.
func golden(t testing.TB) source {
	const dir = "../../storage/log/testdata/kafka-4.3.0/golden-0/"
	file := func(end string) []byte { return readFile(t, dir+"000000000000000000"+end) }
	return source{
		segment: tiered.Segment{
			Partition:    tiered.Partition{Topic: "golden-topic", TopicID: javaUUID(1, 2), Index: 3},
			ID:           javaUUID(-4, -5),
			First:        45,
			Last:         57,
			MaxTimestamp: 1700000000000,
			Size:         728,
			Epochs:       []logfile.EpochStart{{Epoch: 0, Start: 45}},
			State:        tiered.CopyFinished,
			Broker:       6,
			EventMs:      1700000000007,
		},
		records: file("45.log"),
		indexes: log.SegmentIndexes{
			Offsets:      file("45.index"),
			Times:        file("45.timeindex"),
			Transactions: file("45.txnindex"),
			Producers:    file("58.snapshot"),
			Epochs:       readFile(t, dir+"leader-epoch-checkpoint"),
		},
	}
}

// large returns a segment of several blocks, whose offset index is empty and which has no
// transaction index.
func large(t testing.TB, codec record.Codec) source {
	src := golden(t)
	src.indexes.Offsets = nil
	src.indexes.Transactions = nil
	src.records = nil
	random := rand.NewChaCha8([32]byte{})
	for offset := src.segment.First; offset <= src.segment.Last; offset++ {
		value := make([]byte, 45_000)
		random.Read(value[:offset*500])
		b := record.NewBuilder(record.BuilderOptions{BaseOffset: offset, Codec: codec})
		b.Append(1, nil, value)
		src.records = append(src.records, b.Build()...)
	}
	src.segment.Size = int64(len(src.records))
	return src
}

func (s source) copyOf(records io.Reader) *log.SegmentCopy {
	return &log.SegmentCopy{SealedSegment: log.SealedSegment{Size: s.segment.Size}, Indexes: s.indexes, Records: io.NopCloser(records)}
}

func (s source) upload(t testing.TB, b *Bucket) []byte {
	t.Helper()
	custom, err := b.Upload(context.Background(), s.segment, s.copyOf(bytes.NewReader(s.records)))
	if err != nil {
		t.Fatal(err)
	}
	return custom
}

func optionsOf(t testing.TB, kind string) Options {
	o := Options{
		Prefix:       kind + "/",
		ChunkSize:    200,
		Compress:     strings.Contains(kind, "compressed"),
		Encrypt:      strings.Contains(kind, "encrypted"),
		CustomFields: []CustomField{ObjectKey, RemoteSize, ObjectPrefix},
	}
	if o.Encrypt {
		pair, err := LoadKeyPair(readFile(t, fixtures+"public.pem"), readFile(t, fixtures+"private.pem"))
		if err != nil {
			t.Fatal(err)
		}
		o.KeyID = "first"
		o.Keys = map[string]KeyPair{"first": pair}
	}
	return o
}

// pluginStore returns an in-memory store with the test objects that Aiven's tiered storage plugin
// wrote.
func pluginStore(t testing.TB) *storetest.Memory {
	store := storetest.NewMemory()
	err := fs.WalkDir(os.DirFS(fixtures+"bucket"), ".", func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			store.SetBytes(path, readFile(t, fixtures+"bucket/"+path))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return store
}

func object(t testing.TB, store *storetest.Memory, key string) []byte {
	t.Helper()
	data, found := store.Bytes(key)
	if !found {
		t.Fatalf("%s does not exist; the store has %q", key, store.Keys(""))
	}
	return data
}

func readRange(o *Opened, from, end int64) ([]byte, error) {
	r, err := o.Records(context.Background(), from, end)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	data := make([]byte, end-from)
	_, err = r.Fill(data)
	return data, err
}

// expectStored checks that an uploaded segment has the same indexes and bytes as the original. It
// reads the bytes in many different ranges.
func expectStored(t *testing.T, b *Bucket, want source) *Opened {
	t.Helper()
	o, indexes, err := b.Open(t.Context(), want.segment, allIndexes...)
	if err != nil {
		t.Fatal(err)
	}
	if !reflect.DeepEqual(indexes, want.indexes) {
		t.Errorf("the indexes are %v, want %v", indexes, want.indexes)
	}
	size := want.segment.Size
	for from := int64(0); from < size; from += BlockSize {
		for _, end := range []int64{min(from+BlockSize, size), size} {
			got, err := readRange(o, from, end)
			if err != nil || !bytes.Equal(got, want.records[from:end]) {
				t.Errorf("the bytes %d to %d differ from those of the segment: %v", from, end, err)
			}
		}
	}
	if err := b.Verify(t.Context(), want.segment); err != nil {
		t.Error(err)
	}
	return o
}

func TestReadsWhatThePluginHasWritten(t *testing.T) {
	store := pluginStore(t)
	want := golden(t)
	for _, kind := range kinds {
		t.Run(kind, func(t *testing.T) {
			o := optionsOf(t, kind)
			b := New(store, Options{Prefix: o.Prefix, Keys: o.Keys})
			if expectStored(t, b, want).HasChecksums() {
				t.Error("a segment of the plugin has checksums")
			}
			named, _, ok := b.ParseKey(b.Keys(want.segment).Manifest)
			m, err := New(store, Options{Prefix: o.Prefix}).Manifest(t.Context(), named)
			if !ok || err != nil || !reflect.DeepEqual(m.Segment, want.segment) {
				t.Fatalf("by its key and without a key pair, the manifest is %+v, %v; want %+v", m, err, want.segment)
			}

			moved := want
			moved.segment.Custom = object(t, store, kind+"/custom")
			expectStored(t, New(store, Options{Prefix: "changed/", Keys: o.Keys}), moved)
		})
	}
}

func TestWritesWhatThePluginWrites(t *testing.T) {
	theirs := pluginStore(t)
	src := golden(t)
	for _, kind := range kinds {
		t.Run(kind, func(t *testing.T) {
			ours := storetest.NewMemory()
			o := optionsOf(t, kind)
			b := New(ours, o)
			custom := src.upload(t, b)
			keys := b.Keys(src.segment)

			// Some manifest fields are random or depend on the compressor. For those, compare only
			// whether they are present.
			var manifests [2]map[string]any
			var totals [2]int64
			for i, store := range []*storetest.Memory{ours, theirs} {
				if err := json.Unmarshal(object(t, store, keys.Manifest), &manifests[i]); err != nil {
					t.Fatal(err)
				}
				for outer, inner := range map[string][]string{"encryption": {"dataKey", "aad"}, "chunkIndex": {"transformedChunks"}} {
					fields, _ := manifests[i][outer].(map[string]any)
					for _, name := range inner {
						if fields[name] != nil {
							fields[name] = "present"
						}
					}
				}
				for _, key := range keys.All() {
					totals[i] += int64(len(object(t, store, key)))
				}
			}
			if !reflect.DeepEqual(manifests[0], manifests[1]) {
				t.Errorf("the manifest is\n%v, and the plugin's\n%v", manifests[0], manifests[1])
			}
			for i, got := range [][]byte{custom, object(t, theirs, kind+"/custom")} {
				if want := encodeCustom(o.CustomFields, totals[i], o.Prefix, segmentPath(src.segment)); !bytes.Equal(got, want) {
					t.Errorf("custom metadata %d is %q, want %q", i, got, want)
				}
			}
			if !o.Encrypt && !bytes.HasPrefix(object(t, ours, keys.Indexes), object(t, theirs, keys.Indexes)) {
				t.Error("the indexes do not begin with those of the plugin")
			}
			if o.Encrypt == bytes.Contains(object(t, ours, keys.Indexes), src.indexes.Producers) {
				t.Error("the indexes are encrypted if and only if they should not be")
			}
			if (kind == "plain") != bytes.Equal(object(t, ours, keys.Log), src.records) {
				t.Error("only a plain object must be the segment")
			}
		})
	}
}

func TestAnyRangeIsReadWithAnyChunkSize(t *testing.T) {
	src := large(t, record.None)
	for _, kind := range kit.Size([]string{"plain", "encrypted", "compressed-encrypted"}, kinds) {
		o := optionsOf(t, kind)
		for _, o.ChunkSize = range []int{5000, BlockSize, BlockSize + 1, len(src.records), 1 << 30} {
			t.Run(fmt.Sprint(kind, o.ChunkSize), func(t *testing.T) {
				b := New(storetest.NewMemory(), o)
				src.upload(t, b)
				if !expectStored(t, b, src).HasChecksums() {
					t.Error("the segment has no checksums")
				}
			})
		}
	}
}

func TestEveryCompressedFrameStatesItsSize(t *testing.T) {
	var z zstdCodec
	for _, size := range []int{1, 255, 1024, 3 << 20} {
		frame, err := z.compress(nil, make([]byte, size))
		const singleSegment = 0x20
		if err != nil || frame[4]&singleSegment == 0 {
			t.Errorf("the frame of %d bytes begins with %x, %v; the plugin could not tell its size", size, frame[:6], err)
		}
	}
}

func TestTheHeuristicLeavesCompressedBatchesAlone(t *testing.T) {
	for codec, want := range map[record.Codec]bool{record.None: true, record.Zstd: false} {
		src := large(t, codec)
		b := New(storetest.NewMemory(), Options{Compress: true, CompressHeuristic: true})
		src.upload(t, b)
		if got := expectStored(t, b, src).Compressed; got != want {
			t.Errorf("a segment with codec %v is compressed: %t, want %t", codec, got, want)
		}
	}
}

func TestAChangedByteIsNoticedOrHarmless(t *testing.T) {
	src := golden(t)
	for _, kind := range []string{"plain", "compressed"} {
		store := storetest.NewMemory()
		b := New(store, optionsOf(t, kind))
		src.upload(t, b)
		for _, key := range b.Keys(src.segment).All() {
			good := object(t, store, key)
			for i := range good {
				bad := slices.Clone(good)
				bad[i] ^= 1
				store.SetBytes(key, bad)
				if err := b.Verify(t.Context(), src.segment); errors.Is(err, ErrCorrupt) {
					continue
				}
				got := expectStored(t, b, src).Segment
				got.Broker = src.segment.Broker
				got.EventMs = src.segment.EventMs
				if !reflect.DeepEqual(got, src.segment) {
					t.Fatalf("after a change of byte %d of %s the segment is %+v", i, key, got)
				}
			}
			store.SetBytes(key, good[:len(good)-1])
			if err := b.Verify(t.Context(), src.segment); !errors.Is(err, ErrCorrupt) {
				t.Errorf("%s lacks its last byte, and Verify returns %v", key, err)
			}
			store.SetBytes(key, good)
		}
	}
}

func TestAChangedByteInThePluginsRecordsIsNoticed(t *testing.T) {
	src := golden(t)
	store := pluginStore(t)
	b := New(store, Options{Prefix: "plain/"})
	for i := range src.records {
		bad := slices.Clone(src.records)
		bad[i] ^= 1
		store.SetBytes(b.Keys(src.segment).Log, bad)
		if err := b.Verify(t.Context(), src.segment); !errors.Is(err, ErrCorrupt) {
			t.Errorf("after a change of byte %d Verify returns %v", i, err)
		}
	}
}

func TestObjectsOfAnotherSegmentAreNoticed(t *testing.T) {
	src := golden(t)
	other := golden(t)
	other.segment.Partition.Index++
	other.records[len(other.records)-1]++
	for i := range 3 {
		store := storetest.NewMemory()
		b := New(store, Options{})
		src.upload(t, b)
		other.upload(t, b)
		key := b.Keys(src.segment).All()[i]
		store.SetBytes(key, object(t, store, b.Keys(other.segment).All()[i]))
		if _, err := readAll(b, src.segment); !errors.Is(err, ErrCorrupt) {
			t.Errorf("%s is that of another partition, and reading returns %v", key, err)
		}
	}
}

func readAll(b *Bucket, s tiered.Segment) ([]byte, error) {
	o, _, err := b.Open(context.Background(), s)
	if err != nil {
		return nil, err
	}
	return readRange(o, 0, s.Size)
}

func TestAnInterruptedDownloadIsNotReportedAsDamage(t *testing.T) {
	src := golden(t)
	store := storetest.NewMemory()
	b := New(store, Options{})
	src.upload(t, b)
	for _, key := range b.Keys(src.segment).All() {
		store.SetFaults(func(r storetest.Request) storetest.Fault { return storetest.Fault{Cut: r.Key == key} })
		if _, err := readAll(b, src.segment); !errors.Is(err, storetest.ErrCut) || errors.Is(err, ErrCorrupt) {
			t.Errorf("the body of %s is cut, and reading returns %v", key, err)
		}
	}
}

func TestRecordsThatFailLeaveNoManifest(t *testing.T) {
	src := golden(t)
	failing := iotest.ErrReader(errors.New("damaged"))
	for _, kind := range kinds {
		for name, records := range map[string]io.Reader{
			"short":           bytes.NewReader(src.records[:400]),
			"long":            bytes.NewReader(append(slices.Clone(src.records), 0)),
			"failing":         io.MultiReader(bytes.NewReader(src.records[:300]), failing),
			"failing at last": io.MultiReader(bytes.NewReader(src.records), failing),
		} {
			store := storetest.NewMemory()
			b := New(store, optionsOf(t, kind))
			_, err := b.Upload(t.Context(), src.segment, src.copyOf(records))
			if _, stored := store.Bytes(b.Keys(src.segment).Manifest); err == nil || stored {
				t.Errorf("%s records that are %s: error %v, manifest stored: %t", kind, name, err, stored)
			}
		}
	}
}

func TestTheManifestIsWrittenLastAndDeletedFirst(t *testing.T) {
	src := golden(t)
	store := storetest.NewMemory()
	b := New(store, Options{Prefix: "own/"})
	var got []string
	store.SetFaults(func(r storetest.Request) storetest.Fault {
		got = append(got, r.Key)
		return storetest.Fault{}
	})
	src.upload(t, b)
	keys := b.Keys(src.segment)

	foreign := keysAt("foreign/" + segmentPath(src.segment)).Log
	store.SetBytes(foreign, src.records)
	src.segment.Custom = encodeCustom([]CustomField{ObjectPrefix}, 0, "foreign/", "")
	if err := b.Delete(t.Context(), src.segment); err != nil {
		t.Fatal(err)
	}
	if want := append(keys.All(), keys.Manifest, keys.Log); !slices.Equal(got, want) {
		t.Errorf("the requests were for %q, want %q", got, want)
	}
	if left := store.Keys(""); !slices.Equal(left, []string{foreign}) {
		t.Errorf("%q is left, want only the object below another prefix", left)
	}
}

func TestAnEncryptedSegmentShowsNoPlainTextAndRepeatsNoIV(t *testing.T) {
	src := golden(t)
	store := storetest.NewMemory()
	b := New(store, optionsOf(t, "encrypted"))
	src.upload(t, b)
	o := expectStored(t, b, src)
	records := object(t, store, o.keys.Log)
	indexes := object(t, store, o.keys.Indexes)

	plain := [][]byte{src.records, o.trailer.appendTo(nil, nil)[len(trailerMagic):]}
	sealed := [][]byte{indexes[o.IndexBytes()+int64(len(trailerMagic)):]}
	for _, i := range allIndexes {
		plain = append(plain, *i.In(&src.indexes))
		sealed = append(sealed, indexes[o.indexes[i].Position:])
	}
	for i := range o.chunks.count() {
		sealed = append(sealed, records[o.chunks.storedStart(i):])
	}

	const pieceBytes = 8
	stored := slices.Concat(records, indexes, object(t, store, o.keys.Manifest))
	for piece := range slices.Chunk(slices.Concat(plain...), pieceBytes) {
		if len(piece) == pieceBytes && bytes.Contains(stored, piece) {
			t.Errorf("the objects show the plain bytes %x", piece)
		}
	}
	ivs := map[string]bool{}
	for _, text := range sealed {
		ivs[string(text[:ivBytes])] = true
	}
	if len(ivs) != len(sealed) {
		t.Errorf("%d encrypted parts have %d different IVs", len(sealed), len(ivs))
	}
}

func TestNothingIsWrittenOrReadWithoutItsKeyPair(t *testing.T) {
	src := golden(t)
	pair := optionsOf(t, "encrypted").Keys["first"]
	store := storetest.NewMemory()
	for _, id := range []string{"unknown", "a:b", " "} {
		b := New(store, Options{Encrypt: true, KeyID: id, Keys: map[string]KeyPair{"a:b": pair, " ": pair}})
		if _, err := b.Upload(t.Context(), src.segment, src.copyOf(bytes.NewReader(src.records))); !errors.Is(err, ErrNoKey) ||
			store.Count() > 0 {
			t.Errorf("an upload with the key id %q returns %v after %d requests", id, err, store.Count())
		}
	}
	b := New(pluginStore(t), Options{Prefix: "encrypted/", Keys: map[string]KeyPair{"second": pair}})
	if _, err := readAll(b, src.segment); !errors.Is(err, ErrNoKey) || !strings.Contains(err.Error(), `"first"`) {
		t.Errorf("reading without the key pair returns %v, which must name it", err)
	}
}

func TestUnusableKeyPairsAreRefused(t *testing.T) {
	public := readFile(t, fixtures+"public.pem")
	private := readFile(t, fixtures+"private.pem")
	other, err := parsePublicKey(public)
	if err != nil {
		t.Fatal(err)
	}
	other.E += 2
	der, err := x509.MarshalPKIXPublicKey(other)
	if err != nil {
		t.Fatal(err)
	}
	for want, pair := range map[string][2][]byte{
		"BEGIN PUBLIC KEY":  {private, private},
		"BEGIN PRIVATE KEY": {public, nil},
		"does not belong":   {pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: der}), private},
	} {
		if _, err := LoadKeyPair(pair[0], pair[1]); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("the error is %v, want one with %q", err, want)
		}
	}
}

func TestOnlyKeysOfSegmentsAreParsed(t *testing.T) {
	b := New(nil, Options{Prefix: "p/"})
	want := golden(t).segment
	key := b.Keys(want).Indexes
	got, kind, ok := b.ParseKey(key)
	if !ok || kind != IndexesObject || got.Partition != want.Partition || got.ID != want.ID || got.First != want.First {
		t.Errorf("%s is parsed as %+v, %q, %t", key, got, kind, ok)
	}
	for old, changed := range map[string]string{
		"p/": "p/q/", "p/g": "g", "/3/": "/03/", "/000": "/00", ".indexes": ".tmp", "golden-topic": "",
	} {
		if _, _, ok := b.ParseKey(strings.Replace(key, old, changed, 1)); ok {
			t.Errorf("the key is accepted with %q for %q", changed, old)
		}
	}
}
