package log

import (
	"errors"
	"strings"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logtest"
)

// orderFS notes how much of a log's only segment is read, and in which order.
type orderFS struct {
	vfs.FS
	bytes   int64
	reached int64 // the end of the furthest read
	jump    int64 // the longest forward skip from the end of the furthest read
}

type orderFile struct {
	vfs.File
	fs *orderFS
}

func (o *orderFS) Reopen(name string) (vfs.File, error) {
	f, err := o.FS.Reopen(name)
	if err != nil || !strings.HasSuffix(name, logfile.LogSuffix) {
		return f, err
	}
	return orderFile{f, o}, nil
}

func (f orderFile) ReadAt(p []byte, at int64) (int, error) {
	n, err := f.File.ReadAt(p, at)
	f.fs.bytes += int64(n)
	f.fs.jump = max(f.fs.jump, at-f.fs.reached)
	f.fs.reached = max(f.fs.reached, at+int64(n))
	return n, err
}

// uncheckedLog returns a log of identical one-record batches. The log was reopened after a clean
// shutdown, so none of its batches has been verified yet.
func uncheckedLog(t *testing.T, batches, valueBytes int) (*Log, *orderFS) {
	f := newFixture(t)
	f.opts.Config.SegmentIndexBytes = 64 << 10
	l := f.open()
	value := strings.Repeat("x", valueBytes)
	for range batches {
		f.append(l, logtest.Batch(value))
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	disk := &orderFS{FS: f.fs}
	f.opts.FS = disk
	f.opts.CleanShutdown = true
	f.opts.RecoveryPoint = int64(batches)
	l = f.open()
	t.Cleanup(func() { l.Close() })
	return l, disk
}

// The log verifies old batches when a consumer first reads them. For that, it must read each byte
// from disk only about once, and nearly sequentially.
func TestOldRecordsAreCheckedOnceAndInOrder(t *testing.T) {
	for _, valueBytes := range []int{1000, 35_000, 500_000} {
		l, disk := uncheckedLog(t, 4_000_000/valueBytes, valueBytes)
		size := l.active().size.Load()
		batchBytes := size / l.EndOffset()
		consume := func() {
			*disk = orderFS{FS: disk.FS}
			for offset := int64(0); offset < l.EndOffset(); {
				s, err := l.Read(offset, l.EndOffset(), 1<<20, true)
				if err != nil {
					t.Fatal(err)
				}
				offset += int64(s.Len()) / batchBytes
				s.Close()
			}
		}
		consume()
		if disk.bytes < size || disk.bytes > size*11/10 || disk.jump > readAheadBytes {
			t.Errorf("batches of %d bytes: the first pass read %d of %d bytes and jumped by %d, want each byte once and 128 KB at most",
				batchBytes, disk.bytes, size, disk.jump)
		}
		consume()
		if disk.bytes > size/50 || disk.jump > readAheadBytes {
			t.Errorf("batches of %d bytes: the second pass read %d of %d bytes and jumped by %d, want 2 %% and 128 KB at most",
				batchBytes, disk.bytes, size, disk.jump)
		}
	}
}

// A read starts in a batch that is already verified, and the next batch is damaged. The read must
// stop before that batch, even if the damage is in the offset or the leader epoch, which the CRC
// does not cover.
func TestDamageRightAfterCheckedBatchesIsFound(t *testing.T) {
	for field, at := range map[string]int64{"offset": 7, "epoch": 15, "value": 70_000} {
		l, disk := uncheckedLog(t, 4, 80_000)
		batchBytes := l.active().size.Load() / 4
		logtest.Flip(t, disk.FS, l.active().path(logfile.LogSuffix), batchBytes+at, 0)
		for _, maxBytes := range []int{1, 1 << 20} {
			s, err := l.Read(0, 4, maxBytes, true)
			if err != nil || int64(s.Len()) != batchBytes {
				t.Fatalf("damaged %s: got %d bytes and %v, want the first batch of %d", field, s.Len(), err, batchBytes)
			}
			s.Close()
		}
		if _, err := l.Read(1, 4, 1<<20, true); !errors.Is(err, ErrDamaged) {
			t.Errorf("damaged %s: got %v, want %v", field, err, ErrDamaged)
		}
	}
}
