package metalog

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/controller/journal"
	"gregor/internal/protocol/record"
	"gregor/test/kit"
)

const pageBytes = 4096

// tornLog is a metadata log on an in-memory disk, used without Raft.
type tornLog struct {
	t    *testing.T
	disk *vfstest.Mem
	*Log
}

func newTornLog(t *testing.T) *tornLog {
	l := &tornLog{t: t, disk: vfstest.NewMem(nil)}
	if err := l.open(); err != nil {
		t.Fatal(err)
	}
	return l
}

func (l *tornLog) open() (err error) {
	l.Log, err = Open(l.disk, "/data", 1<<30, VoterSet{}, slog.New(slog.DiscardHandler))
	return err
}

// add appends one batch for each given value size, all in one call of Append.
func (l *tornLog) add(sizes ...int) {
	l.t.Helper()
	var batches []record.Batch
	for i, size := range sizes {
		b, err := journal.Encode(1, l.EndOffset()+int64(i), 1, [][]byte{bytes.Repeat([]byte("v"), size)})
		if err != nil {
			l.t.Fatal(err)
		}
		batches = append(batches, b)
	}
	if err := l.Append(batches); err != nil {
		l.t.Fatal(err)
	}
}

// fill pads the log until exactly the given number of bytes remain in its last page.
func (l *tornLog) fill(left int64) {
	l.t.Helper()
	b, err := journal.Encode(1, 1, 1, [][]byte{make([]byte, 1000)})
	if err != nil {
		l.t.Fatal(err)
	}
	size := pageBytes - (l.active().size+int64(len(b))+left)%pageBytes
	l.add(1000 + int(size))
	if got := pageBytes - l.active().size%pageBytes; got != left {
		l.t.Fatalf("the log ends %d bytes before the end of a page, not %d", got, left)
	}
}

// patch changes the bytes of the last segment, and syncs them.
func (l *tornLog) patch(change func(b []byte) []byte) {
	l.t.Helper()
	seg := l.active()
	b := make([]byte, seg.size)
	if _, err := seg.log.ReadAt(b, 0); err != nil {
		l.t.Fatal(err)
	}
	l.Close()
	if err := vfs.WriteFile(l.disk, seg.log.Name(), change(b), vfs.Synced); err != nil {
		l.t.Fatal(err)
	}
}

// A power failure loses some pages of a write. Opening the log must truncate it at the first
// incomplete batch, and later appends must work.
func TestTornWriteIsCutWhereItBreaks(t *testing.T) {
	many := make([]int, 40)
	for i := range many {
		many[i] = 400
	}
	for _, c := range []struct {
		name  string
		write []int
		lost  []int64 // the lost pages; the write begins in page 0
		end   int64   // if nonzero, the file is truncated after this many pages
		whole int64   // whole is the number of batches that survive.
	}{
		{name: "the page that was there before", write: many, lost: []int64{0}},
		{name: "a page in the middle", write: many, lost: []int64{2}, whole: 15},
		{name: "several pages", write: many, lost: []int64{1, 3}, whole: 6},
		{name: "all but the first page", write: many, lost: []int64{1, 2, 3, 4}, whole: 6},
		{name: "all but the first page, and the file is shorter", write: many, end: 1, whole: 6},
		{name: "all but the first and the last page", write: many, lost: []int64{1, 2, 3}, whole: 6},
		{name: "a page of a large batch before others", write: []int{10, 50_000, 10, 10}, lost: []int64{5}, whole: 1},
		{name: "the beginning of the largest write", write: []int{10, WriteBytes - 200, 2 * WriteBytes}, lost: []int64{0}},
	} {
		t.Run(c.name, func(t *testing.T) {
			l := newTornLog(t)
			l.add(10)
			l.fill(3000)
			synced, from := l.EndOffset(), l.active().size
			l.add(c.write...)
			l.patch(func(b []byte) []byte {
				for _, page := range c.lost {
					at := (from/pageBytes + page) * pageBytes
					clear(b[max(at, from):min(at+pageBytes, int64(len(b)))])
				}
				if c.end > 0 {
					b = b[:(from/pageBytes+c.end)*pageBytes]
				}
				return b
			})
			// Open the log twice. The second pass must also find the three batches that the first
			// pass appends.
			for _, more := range []int64{0, 3} {
				if err := l.open(); err != nil {
					t.Fatal(err)
				}
				if got, want := l.EndOffset(), synced+c.whole+more; got != want {
					t.Fatalf("the log ends at offset %d, not %d", got, want)
				}
				l.add(10, 5000, 10)
				l.Close()
			}
		})
	}
}

// A write starts a few bytes before the end of a page, and a power failure loses only that page.
// Opening the log must truncate the write, although the checksum does not cover the first bytes of
// a batch.
func TestWriteWithALostFirstPageIsCut(t *testing.T) {
	for lost := int64(1); lost < 70; lost++ {
		l := newTornLog(t)
		for l.EndOffset() < 300 {
			l.add(10)
		}
		l.fill(lost)
		synced, from := l.EndOffset(), l.active().size
		l.add(10, 10, 10)
		l.patch(func(b []byte) []byte { clear(b[from : from+lost]); return b })
		if err := l.open(); err != nil {
			t.Fatalf("%d bytes lost: %v", lost, err)
		}
		want := synced
		// The first six bytes of the batch were zero anyway, because its base offset is below
		// 65536.
		if lost < 7 {
			want += 3
		}
		if got := l.EndOffset(); got != want {
			t.Errorf("%d bytes lost: the log ends at offset %d, not %d", lost, got, want)
		}
		l.Close()
	}
}

// A flipped bit in the middle of the log must be reported as corruption, regardless of how its
// batch is aligned to disk sectors.
func TestFlippedBitIsDamage(t *testing.T) {
	if kit.Race {
		t.Skip("this is slow under the race detector, and has one goroutine; the gate runs this package without it too")
	}
	for _, left := range []int64{1, 5, 6, 40, 3000} {
		l := newTornLog(t)
		for l.EndOffset() < 300 {
			l.add(10)
		}
		l.fill(left)
		from := l.active().size
		l.add(30)
		to := l.active().size
		l.add(10, 10)
		seg := l.active().log.Name()
		var whole []byte
		l.patch(func(b []byte) []byte { whole = b; return b })
		for bit := from * 8; bit < to*8; bit++ {
			b := bytes.Clone(whole)
			b[bit/8] ^= 1 << (bit % 8)
			if err := vfs.WriteFile(l.disk, seg, b, vfs.Synced); err != nil {
				t.Fatal(err)
			}
			err := l.open()
			if err == nil {
				l.Close()
			}
			if !errors.Is(err, journal.ErrCorrupt) || !strings.Contains(err.Error(), "a valid one follows") {
				t.Fatalf("%d bytes before the end of a page, bit %d of byte %d: %v", left, bit%8, bit/8-from, err)
			}
		}
	}
}

// A segment contains zeroed bytes that a torn write cannot explain. Opening the log must report
// corruption, and must not modify the file.
func TestZerosThatNoTornWriteLeavesAreDamage(t *testing.T) {
	for _, c := range []struct {
		name     string
		from, to int64
		behind   []int // the value sizes of the batches appended afterwards
		roll     bool
	}{
		{name: "less than a sector", from: pageBytes + 100, to: pageBytes + 500, behind: []int{10}},
		{name: "a page farther from the end than one write is long", from: pageBytes, to: 2 * pageBytes, behind: []int{WriteBytes, 10}},
		{name: "a page of an older segment", from: pageBytes, to: 2 * pageBytes, behind: []int{10}, roll: true},
		{name: "the end of an older segment", from: pageBytes, to: 4 * pageBytes, behind: []int{10}, roll: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			l := newTornLog(t)
			l.add(10, 3*pageBytes, 10)
			old := l.active()
			if c.roll {
				if err := l.roll(); err != nil {
					t.Fatal(err)
				}
			}
			for _, size := range c.behind {
				l.add(size)
			}
			if _, err := old.log.WriteAt(make([]byte, min(c.to, old.size)-c.from), c.from); err != nil {
				t.Fatal(err)
			}
			l.Close()
			if err := l.open(); !errors.Is(err, journal.ErrCorrupt) {
				t.Fatalf("got %v", err)
			}
			if info, err := l.disk.Stat(old.log.Name()); err != nil || info.Size() != old.size {
				t.Errorf("the file was changed: %v, %v", info, err)
			}
		})
	}
}
