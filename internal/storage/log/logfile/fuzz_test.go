package logfile

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

func FuzzOffsetIndex(f *testing.F) {
	seedFiles(f, "*/*.index")
	f.Fuzz(func(t *testing.T, b []byte) {
		x, err := DecodeOffsetIndex("x", b, 1<<30)
		if err != nil {
			return
		}
		// What follows the entries is zeros.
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
	seedFiles(f, "*/*.timeindex")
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
	seedFiles(f, "*/*.txnindex")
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
	seedFiles(f, "*checkpoint")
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
	seedFiles(f, "*/leader-epoch-checkpoint")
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
	seedFiles(f, "meta.properties")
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
	seedFiles(f, "*/partition.metadata")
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
	seedFiles(f, ".kafka_cleanshutdown")
	f.Fuzz(func(t *testing.T, b []byte) {
		c := decodeCleanShutdown(b)
		if again := decodeCleanShutdown(c.Encode()); again != c {
			t.Fatalf("%+v, %+v", c, again)
		}
	})
}

// seedFiles adds the files that Apache Kafka wrote, and broken ones.
func seedFiles(f *testing.F, pattern string) {
	names, err := filepath.Glob(filepath.Join("../testdata", "kafka-4.3.0", pattern))
	if err != nil || len(names) == 0 {
		f.Fatalf("no seeds for %s: %v", pattern, err)
	}
	for _, name := range names {
		b, err := os.ReadFile(name)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(b)
		if len(b) > 3 {
			f.Add(b[:len(b)-3])
			bad := slices.Clone(b)
			bad[len(bad)/2] ^= 0x80
			f.Add(bad)
		}
	}
	f.Add([]byte{})
	f.Add(make([]byte, 24))
}
