package record

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"testing"
)

func TestValidateAndRecompressKeepsEveryByteAndEveryCheck(t *testing.T) {
	var r Recompressor
	plain := benchBatch(None)
	if len(plain) <= scratchSize {
		t.Fatal("the batch must be larger than the buffer of a source")
	}
	for _, from := range []Codec{Gzip, Snappy, LZ4, Zstd} {
		b := benchBatch(from)
		b.SetMaxTimestamp(5) // a wrong value, which the validation must correct
		got, err := r.ValidateAndRecompress(b, lenient, None, 0)
		if err != nil || !bytes.Equal(got, plain) {
			t.Errorf("from %s: the result is not the uncompressed batch: %v", from, err)
		}
		strict := lenient
		strict.MaxRecordBytes = 10
		if _, err := r.ValidateAndRecompress(b, strict, None, 0); !errors.Is(err, ErrInvalidRecord) {
			t.Errorf("from %s: a record above the limit gives %v", from, err)
		}
	}
}

func TestZstdUsesTheFastLevelOnlyWhileItsResultIsSmaller(t *testing.T) {
	uniform := benchBatch(None).Payload()
	random := rand.New(rand.NewPCG(1, 1))
	words := bytes.Fields(
		[]byte("a follower that has caught up with its leader joins the set of replicas which are in sync until it falls behind again"))
	var prose []byte
	for range 2000 {
		prose = append(prose, words[random.IntN(len(words))]...)
		prose = append(prose, ' ')
	}
	var choice zstdChoice
	for _, c := range []struct {
		name  string
		plain []byte
		level int
	}{{"uniform records", uniform, zstdFastLevel}, {"prose", prose, zstdDefaultLevel}} {
		want, err := appendZstd([]byte("head"), c.level, c.plain)
		if err != nil {
			t.Fatal(err)
		}
		for i := range zstdBatchesOfTrial + 1 {
			got, err := choice.compress([]byte("head"), c.plain)
			if err != nil || !bytes.Equal(got, want) {
				t.Fatalf("%s, batch %d: %d bytes, %v; level %d gives %d", c.name, i, len(got), err, c.level, len(want))
			}
		}
	}
}
