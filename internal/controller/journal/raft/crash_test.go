package raft

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"
	"gregor/test/kit"
)

// Power fails repeatedly at a random operation. After each restart, the log replays every committed
// value once and in order. The only other values allowed are those that were being written when the
// power failed.
func TestCommittedBatchesSurvivePowerFailures(t *testing.T) {
	for seed := range kit.Seeds(kit.Size(15, 60)) {
		t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) {
			rnd := rand.New(rand.NewPCG(seed, 1))
			disk := vfstest.NewMem(nil)
			if err := errors.Join(disk.MkdirAll("/data"), disk.SyncDir("/")); err != nil {
				t.Fatal(err)
			}
			var durable []string // durable contains the values that were committed.
			sent := 0
			for life := range 8 {
				left := 10 + rnd.IntN(120)
				faulty := &vfs.Fault{FS: disk, Hook: func(op vfs.Op, name string) error {
					if op.Changes() {
						left--
					}
					if left < 0 {
						return vfs.ErrFault
					}
					return nil
				}}
				seen := live(t, rnd, faulty, &sent)
				if seen != nil {
					if len(seen) < len(durable) || strings.Join(seen[:len(durable)], " ") != strings.Join(durable, " ") {
						t.Fatalf("life %d: had %v, has %v", life, durable, seen)
					}
					if !slices.IsSortedFunc(seen, byNumber) {
						t.Fatalf("life %d: out of order or twice: %v", life, seen)
					}
					durable = seen
				}
				disk = disk.CrashSectors(rnd)
			}
		})
	}
}

// byNumber compares decimal strings. It never returns 0, so slices.IsSortedFunc also rejects
// duplicates.
func byNumber(a, b string) int {
	x, _ := strconv.Atoi(a)
	y, _ := strconv.Atoi(b)
	if x <= y {
		return x - y - 1
	}
	return 1
}

// live opens the log and appends to it until the disk fails. It returns all values that the log
// delivered as committed, or nil if the disk failed before the replay was complete.
func live(t *testing.T, rnd *rand.Rand, disk vfs.FS, sent *int) []string {
	e, err := Open(Options{Dir: "/data", NodeID: 1, FS: disk, SegmentBytes: 700, RetentionBytes: 2000})
	if err != nil {
		mustBeFault(t, err)
		return nil
	}
	defer e.Close()
	f := newFollower()
	if err := e.Start(f); err != nil {
		t.Fatal(err)
	}
	e.Campaign()
	var next int64
	select {
	case next = <-f.lead:
	case err := <-f.failed:
		mustBeFault(t, err)
		// The power failed during startup, before all committed batches were replayed.
		return nil
	}
	for {
		values := make([][]byte, 1+rnd.IntN(3))
		for i := range values {
			values[i] = fmt.Appendf(nil, "%d", *sent)
			*sent++
		}
		if err := e.Append(e.Status().Epoch, next, 1, values); err != nil {
			break
		}
		next += int64(len(values))
		// Usually wait for the commit. Sometimes do not, so that several batches share one disk
		// write.
		if rnd.IntN(4) > 0 {
			if !f.await(next-1) || rnd.IntN(10) == 0 && e.Save(t.Context(), f.snapshot()) != nil {
				break
			}
		}
	}
	e.Close()
	return f.state
}

func mustBeFault(t *testing.T, err error) {
	t.Helper()
	if !errors.Is(err, vfs.ErrFault) {
		t.Fatal(err)
	}
}

// await waits until the batch with the given last offset is delivered as committed. It returns
// false if the journal fails first.
func (f *follower) await(last int64) bool {
	for {
		select {
		case b := <-f.commits:
			if b.LastOffset >= last {
				return true
			}
		case <-f.failed:
			return false
		}
	}
}

func (f *follower) snapshot() journal.Snapshot {
	last := f.batches[len(f.batches)-1]
	state := append([]string(nil), f.state...)
	return journal.Snapshot{
		LastOffset: last.LastOffset, Epoch: last.Epoch, TimestampMs: last.TimestampMs,
		Values: func(yield func([]byte, error) bool) {
			for _, v := range state {
				if !yield([]byte(v), nil) {
					return
				}
			}
		},
	}
}

// logOf writes five batches to a new metadata log in dir, and returns the path of its segment file.
func logOf(t *testing.T, dir string) string {
	t.Helper()
	e, f, next := start(t, Options{Dir: dir, NodeID: 1})
	for i := range 5 {
		next = put(t, e, f, next, fmt.Sprintf("value %d", i))
	}
	e.Close()
	return filepath.Join(dir, metalog.TopicDir, firstSegmentName)
}

func TestTornTailIsCut(t *testing.T) {
	path := logOf(t, t.TempDir())
	whole, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	last := lastBatch(t, whole)
	for _, tail := range [][]byte{whole[last : last+1], whole[last : last+30], whole[last : len(whole)-1], make([]byte, 4096)} {
		dir := t.TempDir()
		torn := append(append([]byte(nil), whole[:last]...), tail...)
		logOf(t, dir)
		if err := os.WriteFile(filepath.Join(dir, metalog.TopicDir, firstSegmentName), torn, 0o644); err != nil {
			t.Fatal(err)
		}
		_, f, _ := start(t, Options{Dir: dir, NodeID: 1})
		if got := fmt.Sprint(f.state); got != "[value 0 value 1 value 2 value 3]" {
			t.Errorf("with %d bytes of the last batch: %s", len(tail), got)
		}
	}
}

func TestDamageInTheMiddleIsAnError(t *testing.T) {
	dir := t.TempDir()
	path := logOf(t, dir)
	whole, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	at := bytes.Index(whole, []byte("value 2"))
	whole[at] = 'V'
	if err := os.WriteFile(path, whole, 0o644); err != nil {
		t.Fatal(err)
	}
	_, err = Open(Options{Dir: dir, NodeID: 1, Logger: slog.New(slog.DiscardHandler)})
	if !errors.Is(err, journal.ErrCorrupt) || !strings.Contains(err.Error(), path) || !strings.Contains(err.Error(), "offset 3") {
		t.Fatalf("got %v", err)
	}
}

func lastBatch(t *testing.T, log []byte) int {
	t.Helper()
	at := bytes.LastIndex(log, []byte("value 4"))
	for at -= 1; at > 0; at-- {
		if b := log[at:]; len(b) > 17 && b[16] == 2 && bytes.HasPrefix(b, []byte{0, 0, 0, 0, 0, 0, 0, 5}) {
			return at
		}
	}
	t.Fatal("no last batch")
	return 0
}

// A read error stops the journal and is reported to the handler. It must not crash the process.
func TestReadErrorAtReplayStopsTheJournal(t *testing.T) {
	disk := vfstest.NewMem(nil)
	e, f, next := start(t, Options{Dir: "/data", NodeID: 1, FS: disk})
	put(t, e, f, next, "a")
	e.Close()
	broken := false
	e, err := Open(Options{Dir: "/data", NodeID: 1, FS: &vfs.Fault{FS: disk, Hook: func(op vfs.Op, name string) error {
		if broken && op == vfs.OpRead {
			return vfs.ErrFault
		}
		return nil
	}}})
	if err != nil {
		t.Fatal(err)
	}
	defer e.Close()
	broken = true
	f = newFollower()
	if err := e.Start(f); err != nil {
		t.Fatal(err)
	}
	e.Campaign()
	if err := <-f.failed; !errors.Is(err, vfs.ErrFault) {
		t.Fatal(err)
	}
}
