package log

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"path/filepath"
	"sync"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logtest"
)

// socketPair returns the two ends of a TCP connection.
func socketPair(t testing.TB) (a, b net.Conn) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	if a, err = net.Dial("tcp", ln.Addr().String()); err != nil {
		t.Fatal(err)
	}
	if b, err = ln.Accept(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { a.Close(); b.Close() })
	return a, b
}

// diskLog opens a log on the real file system, in a temporary directory.
func diskLog(t testing.TB) (*fixture, *Log) {
	f := newFixture(t)
	f.fs, f.opts.FS, f.opts.Dir = vfs.OS{}, vfs.OS{}, t.TempDir()+"/t-0"
	l := f.open()
	t.Cleanup(func() { l.Close() })
	return f, l
}

// onlyWriter exposes only the Write method of a connection. That rules out sendfile, as TLS does.
type onlyWriter struct{ io.Writer }

// The test sends parts of one segment to several sockets concurrently, with and without sendfile.
// The senders share one open file, so none may change its file offset.
func TestSlicesOfOneFileCanBeSentConcurrently(t *testing.T) {
	f, l := diskLog(t)
	values := make([]string, 64)
	for i := range values {
		values[i] = string(bytes.Repeat([]byte{byte('a' + i%26)}, 4096))
	}
	for range 16 {
		f.append(l, logtest.Batch(values...))
	}
	var wg sync.WaitGroup
	for i := range 4 {
		s, err := l.Read(int64(i)*64, 16*64, 1<<30, true)
		if err != nil {
			t.Fatal(err)
		}
		want, err := s.Bytes()
		if err != nil {
			t.Fatal(err)
		}
		if s.Len() != len(want) || s.Len() < 12*64*4096 {
			t.Fatal(s.Len(), len(want))
		}
		from, to := socketPair(t)
		wg.Go(func() {
			defer s.Close()
			w := io.Writer(from)
			if i%2 == 1 {
				w = onlyWriter{from}
			}
			if n, err := s.WriteTo(w); err != nil || n != int64(s.Len()) {
				t.Error(n, err)
			}
		})
		wg.Go(func() {
			got := make([]byte, len(want))
			if _, err := io.ReadFull(to, got); err != nil || !bytes.Equal(got, want) {
				t.Error("other bytes arrived", err)
			}
		})
	}
	wg.Wait()
}

func TestSliceEndsAtATruncation(t *testing.T) {
	f, l := diskLog(t)
	f.append(l, logtest.Batch("a"))
	f.append(l, logtest.Batch("b"))
	s, err := l.Read(0, 2, 1000, true)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if err := l.TruncateTo(1); err != nil {
		t.Fatal(err)
	}
	from, _ := socketPair(t)
	for _, w := range []io.Writer{from, io.Discard} {
		if n, err := s.WriteTo(w); !errors.Is(err, io.ErrUnexpectedEOF) || n != int64(len(logtest.Batch("a"))) {
			t.Fatal(n, err)
		}
	}
	if _, err := s.Bytes(); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Fatal(err)
	}
}

func TestSendingToAClosedSocketFails(t *testing.T) {
	f, l := diskLog(t)
	f.append(l, logtest.Batch(string(make([]byte, 900_000))))
	s, err := l.Read(0, 1, 1000, true)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	from, to := socketPair(t)
	to.Close()
	var n int64
	for err = nil; err == nil; n++ { // write until the connection reset causes an error
		_, err = s.WriteTo(from)
	}
	if n == 0 || errors.Is(err, io.ErrUnexpectedEOF) {
		t.Fatal(n, err)
	}
}

// The file of a deleted segment must stay open while a Slice refers to it. Once the Slice and the
// log are closed, no file may be open.
func TestFilesAreReleased(t *testing.T) {
	f := newFixture(t)
	open := map[string]int{}
	f.fs = &countingFS{f.fs, open}
	f.opts.FS = f.fs
	f.opts.Config.RetentionMs = 0
	l := f.rolled(3)
	s, err := l.Read(0, 6, 100, true)
	if err != nil {
		t.Fatal(err)
	}
	l.SetHighWatermark(6)
	if _, err := l.DeleteOldSegments(context.Background()); err != nil {
		t.Fatal(err)
	}
	if n := open[filepath.FromSlash("/data/t-0/00000000000000000000.log")]; n != 1 {
		t.Fatal("a slice does not keep its file", open)
	}
	s.Close()
	s.Close()
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	for name, n := range open {
		if n != 0 {
			t.Errorf("%s: %d", name, n)
		}
	}
}

// countingFS counts open files.
type countingFS struct {
	vfs.FS
	open map[string]int
}

type countedFile struct {
	vfs.File
	fs *countingFS
}

func (c *countingFS) count(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	c.open[f.Name()]++
	return &countedFile{f, c}, nil
}

func (c *countingFS) Open(name string) (vfs.File, error) { return c.count(c.FS.Open(name)) }

func (c *countingFS) OpenWrite(name string) (vfs.File, error) { return c.count(c.FS.OpenWrite(name)) }

func (c *countingFS) Reopen(name string) (vfs.File, error) { return c.count(c.FS.Reopen(name)) }

func (c *countingFS) Create(name string) (vfs.File, error) { return c.count(c.FS.Create(name)) }

func (f *countedFile) Close() error {
	f.fs.open[f.Name()]--
	return f.File.Close()
}

// An append publishes the segment's size before the log end offset. A read in between must respect
// its limit.
func TestReadDuringPublicationRespectsItsLimit(t *testing.T) {
	f := newFixture(t)
	l := f.open()
	defer l.Close()
	f.append(l, logtest.Batch("a"))
	f.append(l, logtest.Batch("b"))
	l.end.Store(1)
	s, err := l.Read(0, 1, 1<<20, true)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	buf, err := s.Bytes()
	if err != nil {
		t.Fatal(err)
	}
	if b, rest, err := record.Next(buf); err != nil || b.NextOffset() != 1 || len(rest) > 0 {
		t.Errorf("%d bytes lie behind the limit, %v", len(rest), err)
	}
	l.end.Store(2)
}

// Readers run concurrently with appends, without a lock. An append publishes the new segment size
// before the new log end offset. Even between those two steps, a read must not return a batch
// beyond its offset limit.
func TestConcurrentReadersNeverPassTheirLimit(t *testing.T) {
	f := newFixture(t)
	f.opts.Config.SegmentBytes = 5000
	f.opts.Config.IndexIntervalBytes = 300
	l := f.open()
	const n = 3000
	var wg sync.WaitGroup
	for range 3 {
		wg.Go(func() {
			for from := int64(0); from < n; {
				limit := l.EndOffset()
				s, err := l.Read(from, limit, 700, true)
				if err != nil {
					t.Error(err)
					return
				}
				if s.Len() == 0 {
					if from < limit {
						t.Errorf("nothing from %d to %d", from, limit)
						return
					}
					continue
				}
				buf, err := s.Bytes()
				s.Close()
				if err != nil {
					t.Error(err)
					return
				}
				next, err := checkRun(buf, from)
				if err != nil || next > limit {
					t.Errorf("from %d to %d: %d, %v", from, limit, next, err)
					return
				}
				from = next
			}
		})
	}
	for range n {
		f.append(l, logtest.Batch("some value"))
	}
	wg.Wait()
}

// A log is truncated while a fetch response is being sent from it. The next leader's records are
// then appended at the same file position. For followers and consumers alike, the response must end
// at the truncation point. If the new bytes were already being sent, the follower must not store
// the records of the newer epoch.
func TestSlowResponseEndsAtATruncation(t *testing.T) {
	f, old := diskLog(t)
	common, one, two := logtest.Batch("common"), logtest.Batch("old-1"), logtest.Batch("old-2")
	for _, b := range []record.Batch{common, one, two} {
		if _, err := old.AppendLeader(b, 5, Client); err != nil {
			t.Fatal(err)
		}
	}
	s, err := old.Read(0, 3, 1000, true)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	before, err := s.Bytes()
	if err != nil {
		t.Fatal(err)
	}
	if err := old.TruncateTo(1); err != nil {
		t.Fatal(err)
	}
	next := newFixture(t).open()
	if _, err := next.AppendFollower(common); err != nil {
		t.Fatal(err)
	}
	for _, v := range []string{"new-1", "new-2"} {
		b := logtest.Batch(v)
		if _, err := next.AppendLeader(b, 6, Client); err != nil {
			t.Fatal(err)
		}
		if _, err := old.AppendFetched(b, 6); err != nil {
			t.Fatal(err)
		}
	}
	f.expect(old, 0, "0:common", "1:new-1", "2:new-2")
	from, _ := socketPair(t)
	for _, w := range []io.Writer{from, io.Discard} {
		if n, err := s.WriteTo(w); !errors.Is(err, io.ErrUnexpectedEOF) || n != int64(len(common)) {
			t.Errorf("%d bytes of a response of %d were sent, %d of them have survived: %v", n, s.Len(), len(common), err)
		}
	}

	after, err := old.Read(2, 3, 1000, true)
	if err != nil {
		t.Fatal(err)
	}
	defer after.Close()
	newer, err := after.Bytes()
	if err != nil {
		t.Fatal(err)
	}
	follower := newFixture(t)
	l := follower.open()
	if info, err := l.AppendFetched(append(before[:len(before)-len(newer)], newer...), 5); err != nil || info.LastOffset != 1 {
		t.Fatal(info, err)
	}
	follower.expect(l, 0, "0:common", "1:old-1")
	if epoch, end := next.EndOffsetForEpoch(l.LatestEpoch()); epoch != 5 || end != 1 {
		t.Fatalf("the next leader does not see that the follower diverges: epoch %d ends at %d", epoch, end)
	}
	if info, err := l.AppendFetched(newer, 5); err != nil || info.FirstOffset != -1 || l.EndOffset() != 2 {
		t.Fatal(info, err)
	}
}

// A fetch response is so slow that the periodic cleanup considers its segment file idle. If the log
// is then truncated, the response must still end at the truncation point.
func TestSlowResponseOfASweptSegmentEndsAtATruncation(t *testing.T) {
	l := newFixture(t).open()
	for _, v := range []string{"common", "old"} {
		if _, err := l.AppendLeader(logtest.Batch(v), 5, Client); err != nil {
			t.Fatal(err)
		}
	}
	s, err := l.Read(0, 2, 1000, true)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	for range 2 {
		if err := l.Maintenance().Sweep().Close(false); err != nil {
			t.Fatal(err)
		}
	}
	if err := l.TruncateTo(1); err != nil {
		t.Fatal(err)
	}
	if _, err := l.AppendLeader(logtest.Batch("new"), 6, Client); err != nil {
		t.Fatal(err)
	}
	if n, err := s.WriteTo(io.Discard); !errors.Is(err, io.ErrUnexpectedEOF) || n != int64(len(logtest.Batch("common"))) {
		t.Errorf("%d bytes of a response of %d were sent: %v", n, s.Len(), err)
	}
}

// A stream continues at NextOffset, so that offset must be exact. The log has gaps, as after a
// compaction, and the reads end in every way: at a limit, at a size, and at the end of a segment.
func TestSliceKnowsTheOffsetAfterItsLastBatch(t *testing.T) {
	f := newFixture(t)
	f.opts.Config.SegmentBytes = 8 << 10
	f.opts.Config.IndexIntervalBytes = 200
	l := f.open()
	var offset int64
	for i := range 300 {
		b := logtest.Batch([]string{"a", "bb", "ccc"}[:1+i%3]...)
		b.SetBaseOffset(offset + int64(i%4))
		if _, err := l.AppendFollower(b); err != nil {
			t.Fatal(err)
		}
		offset = b.NextOffset()
	}
	for from := int64(0); from < offset; from += 7 {
		for _, maxBytes := range []int{1, 150, 333, 1000, 1 << 20} {
			for _, limit := range []int64{from + 50, offset} {
				slice, err := l.Read(from, limit, maxBytes, true)
				if err != nil {
					t.Fatal(err)
				}
				rest, _ := slice.Bytes()
				var last record.Batch
				for len(rest) > 0 {
					last, rest, _ = record.Next(rest)
				}
				if got, err := slice.NextOffset(); err != nil || got != last.NextOffset() {
					t.Fatalf("%d bytes from %d to %d: got %d, %v, want %d", maxBytes, from, limit, got, err, last.NextOffset())
				}
				slice.Close()
			}
		}
	}
}

func TestSliceFindsItsEndDespiteAWrongIndexEntry(t *testing.T) {
	f := newFixture(t)
	f.opts.Config.IndexIntervalBytes = 200
	l := f.open()
	for range 600 {
		if _, err := l.AppendLeader(logtest.Batch("a"), 0, Client); err != nil {
			t.Fatal(err)
		}
	}
	size := len(logtest.Batch("a"))
	entries := l.active().idx.Entries
	entries[10].Position += 3
	slice, err := l.Read(0, 600, int(entries[11].Position)+size-1, true)
	if err != nil {
		t.Fatal(err)
	}
	defer slice.Close()
	if next, err := slice.NextOffset(); err != nil || next != int64(slice.Len()/size) {
		t.Errorf("got %d, %v after %d batches", next, err, slice.Len()/size)
	}
}
