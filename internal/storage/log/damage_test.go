package log

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"syscall"
	"testing"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
	"gregor/internal/storage/log/logtest"
	"gregor/test/kit"
)

// damagedLog writes n batches to an in-memory log with several segments. It closes the log, calls
// the damage function, and reopens the log. The reopened log has not verified any batch yet.
func damagedLog(t *testing.T, n int, damage func(fs vfs.FS, path string)) *Log {
	t.Helper()
	fsys := vfstest.NewMem(time.Now)
	cfg := DefaultConfig()
	cfg.SegmentBytes, cfg.IndexIntervalBytes = 2000, 200
	o := Options{Dir: "/d/t-0", Topic: "t", Config: cfg, FS: fsys}
	l, err := Open(o)
	if err != nil {
		t.Fatal(err)
	}
	for i := range n {
		b := record.NewBuilder(record.BuilderOptions{})
		b.Append(int64(1000+i), nil, fmt.Appendf(nil, "value %d %s", i, make([]byte, i%50)))
		b.Append(int64(1000+i), nil, []byte("second"))
		if _, err := l.AppendLeader(b.Build(), 0, Client); err != nil {
			t.Fatal(err)
		}
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	damage(fsys, "/d/t-0")
	o.CleanShutdown, o.RecoveryPoint, o.HighWatermark = true, int64(2*n), int64(2*n)
	if l, err = Open(o); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}

// readAll reads the whole log, skipping damaged ranges. It returns the bytes of each batch by
// offset, and the damage that it found.
func readAll(t *testing.T, l *Log, maxBytes int) (got map[int64]string, damages []*Damage) {
	t.Helper()
	got = map[int64]string{}
	for offset := l.StartOffset(); offset < l.EndOffset(); {
		s, err := l.Read(offset, l.EndOffset(), maxBytes, true)
		var d *Damage
		if errors.As(err, &d) {
			if !errors.Is(err, ErrCorrupt) || !errors.Is(err, ErrDamaged) || d.Topic != "t" ||
				d.File == "" || d.EndOffset <= offset || d.Offset > offset {
				t.Fatalf("the error of offset %d is %v", offset, err)
			}
			damages = append(damages, d)
			offset = d.EndOffset
			continue
		}
		if err != nil || s.Len() == 0 {
			t.Fatalf("offset %d: %d bytes, %v", offset, s.Len(), err)
		}
		b, err := s.Bytes()
		s.Close()
		if err != nil {
			t.Fatal(err)
		}
		for len(b) > 0 {
			batch, rest, err := record.Next(b)
			if err != nil || batch.CheckCRC() != nil {
				t.Fatalf("offset %d: damaged bytes were served: %v", offset, err)
			}
			got[batch.BaseOffset()], b, offset = string(batch), rest, batch.NextOffset()
		}
	}
	return got, damages
}

// The test flips one bit at a time, at positions throughout a segment, and reads the log with
// several size limits. Only intact batches may be served. The bytes from another replica must
// repair the damaged ones.
func TestDamageIsNotServed(t *testing.T) {
	const n = 60
	whole := damagedLog(t, n, func(vfs.FS, string) {})
	want, _ := readAll(t, whole, 1<<20)
	list := *whole.segments.Load()
	if len(list) < 3 || len(want) != n {
		t.Fatalf("%d segments, %d batches", len(list), len(want))
	}
	t.Logf("seed %d", kit.Seed())
	rnd := rand.New(rand.NewPCG(kit.Seed(), 2))
	for k, s := range list[:3] {
		size := s.size.Load()
		for at := int64(0); at < size; at += 1 + rnd.Int64N(40) {
			bit := rnd.IntN(8)
			l := damagedLog(t, n, func(fsys vfs.FS, dir string) {
				logtest.Flip(t, fsys, logfile.SegmentPath(dir, s.base, logfile.LogSuffix), at, bit)
			})
			for _, maxBytes := range []int{1, 300, 1 << 20} {
				got, damages := readAll(t, l, maxBytes)
				if len(damages) != 1 || len(got) < n-3 {
					t.Fatalf("segment %d, position %d, bit %d: %d batches are served, damage: %v", k, at, bit, len(got), damages)
				}
				for offset, b := range got {
					if b != want[offset] {
						t.Fatalf("segment %d, position %d, bit %d: the batch at offset %d is not what was written", k, at, bit, offset)
					}
				}
			}
			if list := l.Damages(); len(list) != 1 || at < list[0].Position || at >= list[0].End {
				t.Fatalf("position %d: %+v", at, list)
			}
			repairFrom(t, l, whole)
			if got, damages := readAll(t, l, 300); len(got) != n || len(damages) > 0 {
				t.Fatalf("segment %d, position %d, bit %d: after the repair %d batches, %v", k, at, bit, len(got), damages)
			}
			if offset, _, _, err := l.OffsetForTimestamp(1000 + 20); err != nil || offset != 40 {
				t.Fatal(offset, err)
			}
		}
	}
}

func repairFrom(t *testing.T, l, other *Log) {
	t.Helper()
	for _, d := range l.Damages() {
		for bytes := 1; ; bytes *= 2 {
			s, err := other.Read(d.Offset, other.EndOffset(), bytes, true)
			if err != nil {
				t.Fatal(err)
			}
			b, _ := s.Bytes()
			s.Close()
			more, err := l.Repair(d, b)
			if err != nil {
				t.Fatalf("%+v: %v", d, err)
			}
			if !more {
				break
			}
			if bytes > 1<<20 {
				t.Fatalf("%+v: not repaired by %d bytes", d, len(b))
			}
		}
	}
}

// Repair is given batches that do not match the damaged range. The range must remain marked as
// damaged.
func TestRepairRefusesBatchesThatDoNotFit(t *testing.T) {
	l := damagedLog(t, 20, func(fsys vfs.FS, dir string) {
		logtest.Flip(t, fsys, logfile.SegmentPath(dir, 0, logfile.LogSuffix), 300, 3)
	})
	readAll(t, l, 100)
	list := l.Damages()
	if len(list) != 1 {
		t.Fatal(list)
	}
	b := record.NewBuilder(record.BuilderOptions{})
	b.Append(1, nil, make([]byte, 5000))
	batch := b.Build()
	batch.SetBaseOffset(list[0].Offset)
	for _, records := range [][]byte{batch, {}} {
		if more, err := l.Repair(list[0], records); !more && !errors.Is(err, ErrNoFit) {
			t.Errorf("%d bytes: %v, %v", len(records), more, err)
		}
	}
	if len(l.Damages()) != 1 {
		t.Error("the damage is forgotten")
	}
}

func TestDamageIsListedWithoutWaitingForABusySegment(t *testing.T) {
	f := newFixture(t)
	f.opts.Damaged = func(*Log) {}
	l := f.open()
	f.append(l, logtest.Batch("x"))
	l.damage.found.Store(true)
	s := l.active()
	s.mu.Lock()
	defer s.mu.Unlock()
	l.Maintenance().RememberDamage()
	if got := l.Damages(); len(got) > 0 {
		t.Errorf("got the damage %v, want none", got)
	}
}

func TestTemporaryErrorWhileAnIndexIsRebuiltIsNoDamage(t *testing.T) {
	f := newFixture(t)
	var fault error
	f.opts.FS = &vfs.Fault{FS: f.fs, Hook: func(op vfs.Op, name string) error {
		if op == vfs.OpRead && strings.HasSuffix(name, logfile.LogSuffix) {
			return fault
		}
		return nil
	}}
	l := f.open()
	f.append(l, logtest.Batch("a"))
	check(t, l.Roll())
	fault = syscall.ENOMEM
	if err := l.rebuildIndexes((*l.segments.Load())[0]); !logio.Retriable(err) || errors.Is(err, ErrCorrupt) {
		t.Errorf("got %v, want a temporary error", err)
	}
	fault = nil
	f.expect(l, 0, "0:a")
	check(t, l.Err())
	l.Maintenance().ReportProblems(l.now(), func(p health.Problem) { t.Errorf("got the problem %v, want none", p) })
}
