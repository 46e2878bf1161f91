package archive

import (
	"bytes"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"slices"
	"strings"
	"testing"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/objstore/storetest"
	"gregor/internal/tiered/layout"
	"gregor/internal/tiered/setup"
	"gregor/test/kit"

	"pgregory.net/rapid"
)

func TestACoverHasEachOffsetThatAnIntactPieceHas(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		ranges := rapid.Custom(func(t *rapid.T) Range {
			from := rapid.Int64Range(0, 20).Draw(t, "from")
			return Range{from, from + rapid.Int64Range(1, 8).Draw(t, "length")}
		})
		var pieces Pieces
		for _, r := range rapid.SliceOfN(ranges, 0, 8).Draw(t, "pieces") {
			pieces = append(pieces, Piece{Range: r, WrittenMs: rapid.Int64Range(0, 3).Draw(t, "ms"),
				IsDamaged: rapid.Bool().Draw(t, "damaged")})
		}
		slices.SortFunc(pieces, func(a, b Piece) int { return int(a.From - b.From) })
		wanted := ranges.Draw(t, "wanted")
		cover, holes := pieces.Cover(wanted)
		for offset := wanted.From; offset < wanted.To; offset++ {
			one := Range{offset, offset + 1}
			has := func(p Piece) bool { return p.Overlaps(one) && !p.IsDamaged }
			isStored := slices.ContainsFunc(pieces, has)
			if slices.ContainsFunc(cover, has) != isStored || slices.ContainsFunc(holes, one.Overlaps) == isStored {
				t.Fatalf("offset %d is stored: %v, but the cover is %v with the holes %v", offset, isStored, cover, holes)
			}
		}
	})
}

func TestTheOlderOfTwoPiecesIsRestored(t *testing.T) {
	newer, older := Piece{Range: Range{0, 9}, WrittenMs: 2}, Piece{Range: Range{0, 5}, WrittenMs: 1}
	if cover, _ := (Pieces{newer, older}).Cover(Range{0, 9}); !slices.Equal(cover, Pieces{older, newer}) {
		t.Errorf("got %v, want the older piece first", cover)
	}
}

func TestOnlyTheBatchesOfAGenerationAreRestored(t *testing.T) {
	marker := func(offset int64, epoch int16) []byte {
		b := record.EndTxnBatch(7, epoch, true, 0, 1000)
		b.SetBaseOffset(offset)
		return b
	}
	g := &Generation{LastEpochs: map[int64]int16{7: 1}}
	// The batch at offset 1 is from a producer of another cluster with the same id.
	stored := slices.Concat(marker(0, 0), marker(1, 9), marker(2, 2), marker(3, 1), marker(4, 1))
	got := g.Select(Partition{Start: 1, End: 4, FencedFrom: 2}, stored)
	if want := slices.Concat(marker(1, 9), marker(3, 1)); !bytes.Equal(got, want) {
		t.Errorf("got %x, want the batches at the offsets 1 and 3", got)
	}
}

func TestARestoredTombstoneGetsItsTimeAgain(t *testing.T) {
	builder := record.NewBuilder(record.BuilderOptions{DeleteHorizon: true, DeleteHorizonMs: 5000})
	builder.Append(1000, []byte("key"), nil)
	got := record.Batch(new(Generation).Select(Partition{End: 1}, builder.Build()))
	kit.Must(t, got.CheckCRC())
	for r, err := range got.Records() {
		if err != nil || r.Timestamp != 1000 || got.HasDeleteHorizon() {
			t.Errorf("got the timestamp %d, a horizon: %v, and %v; want 1000 without a horizon", r.Timestamp, got.HasDeleteHorizon(), err)
		}
	}
}

func encrypted(t testing.TB, store *storetest.Memory) *Archive {
	der := kit.MustGet(x509.MarshalPKCS8PrivateKey(kit.MustGet(rsa.GenerateKey(rand.Reader, 2048))))
	pair := kit.MustGet(layout.LoadPrivateKey(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})))
	o := layout.Options{Prefix: "p/", Encrypt: true, KeyID: "k", Keys: map[string]layout.KeyPair{"k": pair}}
	return kit.MustGet(New(setup.Storage{Store: store, Layout: o}))
}

func listAll(t *testing.T, a *Archive) (all []Listed) {
	for listed, err := range a.Chains(t.Context(), "") {
		kit.Must(t, err)
		all = append(all, listed)
	}
	return all
}

func TestAnEncryptedPieceCannotBePassedOffAsAnother(t *testing.T) {
	store := storetest.NewMemory()
	a := encrypted(t, store)
	secret, public := Chain{Log: Log{Cluster: "c", Topic: "secret"}}, Chain{Log: Log{Cluster: "c", Topic: "public"}}
	batch := record.EmptyBatch(3, 1000)
	kit.MustGet(a.Put(t.Context(), secret, Piece{Range: Range{3, 4}}, batch, &Buffer{}))
	piece := listAll(t, a)[0].Pieces[0]
	if got := kit.MustGet(a.Get(t.Context(), secret, piece, &Buffer{})); !bytes.Equal(got, batch) {
		t.Errorf("got %x, want %x", got, batch)
	}
	content, _ := store.Bytes(a.PieceKey(secret, piece))
	kit.Must(t, store.Put(t.Context(), a.PieceKey(public, piece), bytes.NewReader(content), -1))
	_, err := a.Get(t.Context(), public, piece, &Buffer{})
	if !errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), "/public/") {
		t.Errorf("a copy under another topic gives %v, want that it is damaged", err)
	}
}

func TestForeignObjectsAreNoPieces(t *testing.T) {
	store := storetest.NewMemory()
	a := kit.MustGet(New(setup.Storage{Store: store}))
	chain, piece := Chain{Log: Log{Cluster: "c", Topic: "t"}}, Piece{Range: Range{0, 1}}
	key := a.PieceKey(chain, piece)
	for _, foreign := range []string{key + ".bak", a.folderKey(chain) + "notes", strings.Replace(key, "/t/", "/t/old/", 1),
		Folder + "records/x"} {
		kit.Must(t, store.Put(t.Context(), foreign, strings.NewReader(""), 0))
	}
	if all := listAll(t, a); len(all) > 0 {
		t.Errorf("the listing has %v, which a prune would delete", all)
	}
}

func FuzzObjects(f *testing.F) {
	a := encrypted(f, storetest.NewMemory())
	batch := record.EmptyBatch(3, 1000)
	piece := Piece{Range: Range{3, 4}, Key: "k"}
	f.Add(piece.name(), []byte(batch))
	f.Add(Entry{Cluster: "c", Selection: AllTopics}.name(), a.keys.seal(nil, batch, ""))
	f.Add(Chain{Log: Log{Cluster: "c", Topic: "t"}}.folder(), []byte{})
	f.Fuzz(func(t *testing.T, name string, content []byte) {
		if p, ok := parsePiece(name); ok && p.name() != name {
			t.Errorf("%q is read as %q", name, p.name())
		}
		parseEntry(name)
		parseChain(name)
		_, _ = decodeGeneration(content)
		_, _ = a.keys.open(bytes.Clone(content), "")
		if checkBatches(content, piece) == nil {
			new(Generation).Select(Partition{End: 4}, bytes.Clone(content))
		}
	})
}
