package log

import (
	"bytes"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logtest"
	"gregor/internal/storage/log/producer"
	"gregor/test/kit"
)

func FuzzSnapshot(f *testing.F) {
	kit.SeedFiles(f, "testdata/kafka-4.3.0/*/*.snapshot")
	f.Fuzz(func(t *testing.T, b []byte) {
		entries, err := logfile.DecodeSnapshot("x", b)
		if err != nil {
			return
		}
		if again := logfile.EncodeSnapshot(entries); !bytes.Equal(b, again) {
			t.Fatalf("%x encodes as %x", b, again)
		}
		var ps producer.Table
		ps.Restore(entries, -1)
		ps.Snapshot()
	})
}

// FuzzSegment opens a log whose segment holds arbitrary bytes. Open must either fail, or truncate
// the segment to its intact batches.
func FuzzSegment(f *testing.F) {
	kit.SeedFiles(f, "testdata/kafka-4.3.0/*/*.log")
	f.Fuzz(func(t *testing.T, b []byte) {
		if len(b) > 1<<20 {
			return
		}
		fx := newFixture(t)
		if err := fx.fs.MkdirAll("/data/t-0"); err != nil {
			t.Fatal(err)
		}
		if err := vfs.WriteFile(fx.fs, "/data/t-0/00000000000000000000.log", b, vfs.Synced); err != nil {
			t.Fatal(err)
		}
		l, err := Open(fx.opts)
		if err != nil {
			return
		}
		if l.Size() > int64(len(b)) {
			t.Fatal(l.Size())
		}
		if l.EndOffset() > l.StartOffset() {
			s, err := l.Read(l.StartOffset(), l.EndOffset(), 1<<20, true)
			if err != nil {
				t.Fatal(err)
			}
			defer s.Close()
			got, err := s.Bytes()
			if err != nil || !bytes.Equal(got, b[:len(got)]) {
				t.Fatal(err)
			}
		}
		if _, err := l.AppendLeader(logtest.Batch("x"), 1<<30, Client); err != nil {
			t.Fatal(err)
		}
	})
}
