package log

import (
	"bytes"
	"fmt"
	"math"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logio"
	"gregor/internal/storage/log/logtest"
)

// fixture opens logs in one file system.
type fixture struct {
	t     testing.TB
	fs    vfs.FS
	clock *logtest.Clock
	opts  Options
}

func newFixture(t testing.TB) *fixture {
	clock := &logtest.Clock{Ms: logtest.EpochMs}
	fsys := vfstest.NewMem(clock.Now)
	return &fixture{
		t: t, fs: fsys, clock: clock, opts: Options{Dir: "/data/t-0", Topic: "t", Config: DefaultConfig(), Clock: clock.Now, FS: fsys},
	}
}

func (f *fixture) open() *Log {
	f.t.Helper()
	l, err := Open(f.opts)
	if err != nil {
		f.t.Fatal(err)
	}
	return l
}

func (f *fixture) append(l *Log, b record.Batch) AppendInfo {
	f.t.Helper()
	info, err := l.AppendLeader(b, 0, Client)
	if err != nil {
		f.t.Fatal(err)
	}
	return info
}

func (f *fixture) expect(l *Log, from int64, want ...string) {
	f.t.Helper()
	got, err := logtest.Values(l, from)
	if err != nil {
		f.t.Fatal(err)
	}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		f.t.Fatalf("from %d: got %v, want %v", from, got, want)
	}
}

func TestAppendedRecordsCanBeRead(t *testing.T) {
	f := newFixture(t)
	l := f.open()
	f.append(l, logtest.Batch("a", "b"))
	info := f.append(l, logtest.Batch("c"))
	if info.FirstOffset != 2 || info.LastOffset != 2 || info.Batches != 1 ||
		info.LogAppendTimeMs != -1 || info.MaxTimestampMs != logtest.EpochMs {
		t.Fatalf("%+v", info)
	}
	f.expect(l, 0, "0:a", "1:b", "2:c")
	f.expect(l, 1, "1:b", "2:c")
	f.expect(l, 3)
	_, err := l.Read(4, 10, 100, true)
	logtest.ExpectError(t, err, ErrOffsetOutOfRange)
	if l.EndOffset() != 3 || l.LatestEpoch() != 0 || l.HighWatermark() != 0 {
		t.Fatal(l.EndOffset(), l.LatestEpoch(), l.HighWatermark())
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	f.opts.CleanShutdown = true
	l = f.open()
	f.expect(l, 0, "0:a", "1:b", "2:c")
	f.append(l, logtest.Batch("d"))
	f.expect(l, 0, "0:a", "1:b", "2:c", "3:d")
}

func TestReadRespectsItsLimits(t *testing.T) {
	f := newFixture(t)
	f.opts.Config.IndexIntervalBytes = 1
	l := f.open()
	size := len(logtest.Batch("x"))
	for i := range 10 {
		f.append(l, logtest.Batch(fmt.Sprint(i)))
	}
	read := func(offset, limit int64, maxBytes int, atLeastOne bool) string {
		t.Helper()
		s, err := l.Read(offset, limit, maxBytes, atLeastOne)
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		return fmt.Sprint(s.StartOffset(), " ", s.Len()/size, " ", s.Len()%size)
	}
	for _, c := range []struct {
		offset, limit int64
		maxBytes      int
		one           bool
		want          string
	}{
		{0, 10, 1 << 20, false, "0 10 0"},
		{3, 10, 1 << 20, false, "3 7 0"},
		{3, 5, 1 << 20, false, "3 2 0"},
		{3, 10, 2 * size, false, "3 2 0"},
		{3, 10, 3*size - 1, false, "3 2 0"},
		{3, 10, 1, true, "3 1 0"},
		{3, 10, 1, false, "0 0 0"},
		{3, 10, 0, true, "3 1 0"},
		{5, 5, 100, true, "0 0 0"},
		{9, 10, 100, true, "9 1 0"},
		{0, math.MaxInt64, 1 << 20, false, "0 10 0"},
	} {
		if got := read(c.offset, c.limit, c.maxBytes, c.one); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
	if n := l.BytesFrom(0, 10); n != int64(10*size) {
		t.Error(n)
	}
	if n := l.BytesFrom(10, 10); n != 0 {
		t.Error(n)
	}
}

func TestSegmentsRollAndReopen(t *testing.T) {
	for _, clean := range []bool{true, false} {
		t.Run(fmt.Sprint("clean=", clean), func(t *testing.T) {
			f := newFixture(t)
			f.opts.Config.SegmentBytes = 3 * len(logtest.Batch("0"))
			f.opts.Config.IndexIntervalBytes = 1
			l := f.open()
			var want []string
			for i := range 10 {
				f.append(l, logtest.Batch(fmt.Sprint(i)))
				want = append(want, fmt.Sprintf("%d:%d", i, i))
			}
			if l.Segments() != 4 {
				t.Fatal(l.Segments())
			}
			f.expect(l, 0, want...)
			if clean {
				if err := l.Close(); err != nil {
					t.Fatal(err)
				}
			}
			f.opts.CleanShutdown = clean
			l = f.open()
			f.expect(l, 0, want...)
			f.expect(l, 5, want[5:]...)
			f.append(l, logtest.Batch("x"))
			f.expect(l, 9, "9:9", "10:x")
			b, err := logio.ReadFile(f.fs, "/data/t-0/00000000000000000003.index")
			if err != nil || !bytes.Equal(b, []byte{
				0, 0, 0, 1, 0, 0, 0, byte(len(logtest.Batch("0"))), 0, 0, 0, 2, 0, 0, 0, byte(2 * len(logtest.Batch("0"))),
			}) {
				t.Fatal(b, err)
			}
		})
	}
}

// checkRun checks that buf consists of complete batches with consecutive offsets, starting at the
// given offset. It returns the next offset.
func checkRun(buf []byte, from int64) (int64, error) {
	for len(buf) > 0 {
		b, rest, err := record.Next(buf)
		if err != nil {
			return from, err
		}
		if b.BaseOffset() != from {
			return from, fmt.Errorf("offset %d instead of %d", b.BaseOffset(), from)
		}
		if err := b.CheckCRC(); err != nil {
			return from, err
		}
		from, buf = b.NextOffset(), rest
	}
	return from, nil
}
