package dumpfile

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"slices"
	"testing"

	"gregor/internal/protocol/record"
	"gregor/test/kit"
)

func batchOf(value string) record.Batch {
	b := record.NewBuilder(record.BuilderOptions{})
	b.Append(1, nil, []byte(value))
	return b.Build()
}

// parts returns a dump in five parts: the start with the header, three batches, and the trailer.
func parts(t testing.TB, createdMs int64) (all [][]byte) {
	var out bytes.Buffer
	w := kit.MustGet(NewWriter(&out, Header{Topic: "t", CreatedMs: createdMs, Partitions: 2, ReplicationFactor: 1}))
	cut := func(err error) {
		kit.Must(t, errors.Join(err, w.out.Flush()))
		all = append(all, bytes.Clone(out.Next(out.Len())))
	}
	cut(nil)
	for _, value := range []string{"a", "b", "c"} {
		cut(w.Batch(1, batchOf(value)))
	}
	cut(w.Finish(Catalog{}))
	return all
}

func read(file []byte) error {
	r, err := NewReader(bytes.NewReader(file), int64(len(file)))
	if err == nil {
		_, err = r.Batches(func(int32, record.Batch) error { return nil })
	}
	return err
}

func TestEveryCutAndEveryFlippedBitIsNoticed(t *testing.T) {
	file := slices.Concat(parts(t, 1)...)
	kit.Must(t, read(file))
	for at := range file {
		if err := read(file[:at]); !errors.Is(err, ErrCut) {
			t.Fatalf("cut at byte %d: got %v, want ErrCut", at, err)
		}
		want := ErrDamaged
		if at < len(signature) {
			want = ErrNoDump
		}
		for bit := range 8 {
			flipped := bytes.Clone(file)
			flipped[at] ^= 1 << bit
			if err := read(flipped); !errors.Is(err, want) {
				t.Fatalf("bit %d of byte %d: got %v, want %v", bit, at, err, want)
			}
		}
	}
}

func TestWholeFramesAreValidOnlyInTheirPlace(t *testing.T) {
	p, other := parts(t, 1), parts(t, 2)
	for name, file := range map[string][][]byte{
		"swapped":         {p[0], p[2], p[1], p[3], p[4]},
		"missing":         {p[0], p[1], p[3], p[4]},
		"repeated":        {p[0], p[1], p[1], p[3], p[4]},
		"of another dump": {p[0], p[1], other[2], other[3], other[4]},
		"two dumps":       slices.Concat(p, other),
		"a further byte":  slices.Concat(p, [][]byte{{'\n'}}),
	} {
		if err := read(slices.Concat(file...)); !errors.Is(err, ErrDamaged) {
			t.Errorf("%s: got %v, want ErrDamaged", name, err)
		}
	}
}

func TestNewerFormatIsNotCalledDamaged(t *testing.T) {
	file := binary.BigEndian.AppendUint16([]byte(signature), version+1)
	if err := read(binary.BigEndian.AppendUint32(file, crc32.Checksum(file, castagnoli))); !errors.Is(err, ErrNewer) {
		t.Errorf("got %v, want ErrNewer", err)
	}
}

// FuzzReader puts right checksums around its input, because random bytes would never pass them.
func FuzzReader(f *testing.F) {
	const header = `{"partitions":2,"replicationFactor":1}`
	batch := append([]byte{0, 0, 0, 1}, batchOf("a")...)
	f.Add(header, batch, `{"records":1,"schemas":[{"id":1},{"references":[{}],"imports":[0]}],"keys":{"1":0}}`)
	f.Add(header, batch, `{"records":1,"schemas":[{"references":[{}],"imports":[0]}]}`)
	f.Add(`{"partitions":1,"replicationFactor":1}`, batch, `{"records":1}`)
	f.Add(header, slices.Concat(parts(f, 1)...), `{}`)
	f.Fuzz(func(t *testing.T, header string, batch []byte, trailer string) {
		_ = read(batch) // Any bytes may be offered as a whole file.
		var out bytes.Buffer
		w := Writer{out: bufio.NewWriter(&out)}
		kit.Must(t, errors.Join(w.checked([]byte(signature), []byte{0, version}), w.frame(kindHeader, nil, []byte(header)),
			w.frame(kindBatch, nil, batch), w.frame(kindTrailer, nil, []byte(trailer)), w.out.Flush()))
		r, err := NewReader(bytes.NewReader(out.Bytes()), int64(out.Len()))
		if err != nil {
			return
		}
		end, err := r.Batches(func(partition int32, b record.Batch) error {
			if partition < 0 || partition >= r.Header.Partitions || !bytes.Equal(b, batch[partitionBytes:]) {
				t.Errorf("got partition %d of %d with the batch %x", partition, r.Header.Partitions, b)
			}
			return nil
		})
		for i, s := range end.Schemas {
			if err == nil && len(s.Imports) > 0 && slices.Max(s.Imports) >= i {
				t.Errorf("schema %d imports %v, want only earlier schemas", i, s.Imports)
			}
		}
	})
}
