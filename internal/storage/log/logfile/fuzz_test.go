package logfile

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"gregor/test/kit"
)

func FuzzOffsetIndex(f *testing.F) {
	kit.SeedFiles(f, "../testdata/kafka-4.3.0/*/*.index")
	f.Fuzz(func(t *testing.T, b []byte) {
		x, err := DecodeOffsetIndex("x", b, 1<<30)
		if err != nil {
			return
		}
		// Encoding the index again must reproduce the input, except for trailing zeros.
		again := x.Encode(nil, 0)
		if !bytes.HasPrefix(b, again) || len(bytes.Trim(b[len(again):], "\x00")) != 0 {
			t.Fatalf("%x encodes as %x", b, again)
		}
		for i, e := range x.Entries {
			if p := x.Lookup(int64(e.Offset)); p != int64(e.Position) {
				t.Fatalf("entry %d (%v): position %d", i, e, p)
			}
		}
	})
}

func FuzzTimeIndex(f *testing.F) {
	kit.SeedFiles(f, "../testdata/kafka-4.3.0/*/*.timeindex")
	f.Fuzz(func(t *testing.T, b []byte) {
		x, err := DecodeTimeIndex("x", b)
		if err != nil {
			return
		}
		again := x.Encode(nil, 0)
		if !bytes.HasPrefix(b, again) || len(bytes.Trim(b[len(again):], "\x00")) != 0 {
			t.Fatalf("%x encodes as %x", b, again)
		}
	})
}

func FuzzTxnIndex(f *testing.F) {
	kit.SeedFiles(f, "../testdata/kafka-4.3.0/*/*.txnindex")
	f.Fuzz(func(t *testing.T, b []byte) {
		list, err := DecodeTxnIndex("x", b, 0)
		if err != nil {
			return
		}
		var again []byte
		for _, e := range list {
			again = e.AppendTo(again)
		}
		if !bytes.Equal(b, again) {
			t.Fatalf("%x encodes as %x", b, again)
		}
	})
}

func FuzzOffsetCheckpoint(f *testing.F) {
	kit.SeedFiles(f, "../testdata/kafka-4.3.0/*checkpoint")
	f.Fuzz(func(t *testing.T, b []byte) {
		c, err := DecodeOffsetCheckpoint("x", b)
		if err != nil {
			return
		}
		again, err := DecodeOffsetCheckpoint("x", c.Encode())
		if err != nil || len(again) != len(c) {
			t.Fatalf("%v, %v", again, err)
		}
		for k, v := range c {
			if again[k] != v {
				t.Fatalf("%v: %d, %d", k, v, again[k])
			}
		}
	})
}

func FuzzEpochCheckpoint(f *testing.F) {
	kit.SeedFiles(f, "../testdata/kafka-4.3.0/*/leader-epoch-checkpoint")
	f.Fuzz(func(t *testing.T, b []byte) {
		list, err := DecodeEpochCheckpoint("x", b)
		if err != nil {
			return
		}
		again, err := DecodeEpochCheckpoint("x", EncodeEpochCheckpoint(list))
		if err != nil || !slices.Equal(list, again) {
			t.Fatalf("%v, %v; %v", list, again, err)
		}
	})
}

func FuzzMetaProperties(f *testing.F) {
	kit.SeedFiles(f, "../testdata/kafka-4.3.0/meta.properties")
	f.Add([]byte("#\nversion=0\nbroker.id=3\n"))
	f.Fuzz(func(t *testing.T, b []byte) {
		m, err := DecodeMetaProperties("x", b)
		if err != nil || m.NodeID < 0 {
			return
		}
		again, err := DecodeMetaProperties("x", m.Encode(time.UnixMilli(0)))
		if err != nil || again != m {
			t.Fatalf("%+v, %+v, %v", m, again, err)
		}
	})
}

func FuzzPartitionMetadata(f *testing.F) {
	kit.SeedFiles(f, "../testdata/kafka-4.3.0/*/partition.metadata")
	f.Fuzz(func(t *testing.T, b []byte) {
		id, err := DecodePartitionMetadata("x", b)
		if err != nil {
			return
		}
		if again, err := DecodePartitionMetadata("x", EncodePartitionMetadata(id)); err != nil || again != id {
			t.Fatalf("%x, %x, %v", id, again, err)
		}
	})
}

func FuzzCleanShutdown(f *testing.F) {
	kit.SeedFiles(f, "../testdata/kafka-4.3.0/.kafka_cleanshutdown")
	f.Fuzz(func(t *testing.T, b []byte) {
		c := decodeCleanShutdown(b)
		if again := decodeCleanShutdown(c.Encode()); again != c {
			t.Fatalf("%+v, %+v", c, again)
		}
	})
}
