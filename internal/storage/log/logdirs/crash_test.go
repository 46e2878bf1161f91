package logdirs

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logtest"
	"gregor/test/kit"
)

// crashRun is one run of the crash scenario. Its file system fails from a chosen operation onward.
// It tracks which records must survive.
type crashRun struct {
	disk    *vfstest.Mem
	fs      *vfs.Fault
	clock   *logtest.Clock
	mu      sync.Mutex
	changes int // operations so far that change the disk
	crashAt int // the number of the disk operation that fails, or -1

	flushes     bool // flush.messages=1: what was acknowledged is on disk
	preallocate bool // the topic sets preallocate=true

	written map[int64]string // the value most recently appended at each offset
	flushed int64            // all records below this offset are on disk
	start   int64            // the records below this offset were deleted
	deleted bool
}

// crashStep is the number of disk operations between two simulated crashes. With the race detector,
// only every 64th crash point is tested.
var crashStep = map[bool]int{false: 1, true: 64}[kit.Race]

func newCrashRun(crashAt int, flushes, preallocate bool) *crashRun {
	c := &crashRun{
		flushes: flushes, preallocate: preallocate, clock: &logtest.Clock{Ms: logtest.EpochMs},
		crashAt: crashAt, written: map[int64]string{},
	}
	c.disk = vfstest.NewMem(c.clock.Now)
	c.fs = &vfs.Fault{FS: c.disk, Hook: func(op vfs.Op, name string) error {
		if !op.Changes() {
			return nil
		}
		c.mu.Lock() // logs are closed in parallel
		defer c.mu.Unlock()
		c.changes++
		if c.crashAt < 0 || c.changes <= c.crashAt {
			return nil
		}
		if c.changes == c.crashAt+1 && op == vfs.OpWrite {
			return &vfs.ShortWrite{N: 40, Err: logtest.ErrPower}
		}
		return logtest.ErrPower
	}}
	return c
}

func crashDirs(fsys vfs.FS, clock *logtest.Clock) (*Dirs, error) {
	cfg := log.DefaultConfig()
	cfg.SegmentBytes, cfg.IndexIntervalBytes, cfg.RetentionBytes, cfg.SegmentIndexBytes = 400, 1, 1500, 1200
	d, err := Open(Options{Paths: []string{"/d"}, FS: fsys, Clock: clock.Now, Config: cfg, NodeID: 1})
	if err == nil {
		d.background.stop() // so that each run does the same operations
	}
	return d, err
}

// run performs the operations during which a crash is simulated. On two logs, it covers appends,
// rolls, flushes, checkpoints, truncation, deletion and retention.
func (c *crashRun) run() error {
	d, err := crashDirs(c.fs, c.clock)
	if err != nil {
		return err
	}
	defer d.Close()
	other, err := d.Create("gone", [16]byte{9}, 0, [16]byte{}, d.o.Config)
	if err != nil {
		return err
	}
	l, err := d.Create("t", [16]byte{1}, 0, [16]byte{}, d.o.Config)
	if err != nil {
		return err
	}
	if c.flushes {
		eager := *d.o.Config
		eager.FlushMessages, eager.Preallocate = 1, c.preallocate
		l.SetConfig(&eager)
	}
	step := 0
	put := func(n int) error {
		for range n {
			step++
			v := fmt.Sprint("v", step)
			// Record the value first, because even a failed append may reach the disk.
			c.written[l.EndOffset()] = v
			info, err := appendLeader(l, logtest.ProducerBatch(7, 0, int32(step-1), v), int32(step/10), log.Coordinator)
			if err != nil {
				return err
			}
			if c.flushes {
				c.flushed = info.LastOffset + 1
			}
			if step%5 == 0 {
				if _, err := appendLeader(other, logtest.Batch(v), 0, log.Client); err != nil {
					return err
				}
			}
		}
		return nil
	}
	flush := func() error {
		end := l.EndOffset()
		if err := l.Flush(end); err != nil {
			return err
		}
		c.flushed = end
		return nil
	}
	truncate := func(to int64) error {
		c.flushed = min(c.flushed, to) // the truncated records no longer have to survive a crash
		return l.TruncateTo(to)
	}
	retain := func() error {
		l.SetHighWatermark(l.EndOffset())
		c.deleted = true
		_, err := l.DeleteOldSegments(context.Background())
		c.start = l.StartOffset()
		return err
	}
	for _, do := range []func() error{
		func() error { return put(7) }, flush, func() error { return put(4) }, d.Checkpoint,
		func() error { return put(3) }, flush, d.Checkpoint, func() error { return truncate(8) }, func() error { return put(6) },
		func() error {
			return d.Delete(ident.TopicPartition{Topic: "gone", Partition: 0})
		}, func() error { _, err := d.Create("t", [16]byte{2}, 1, [16]byte{}, nil); return err },
		func() error {
			other = d.Get("t", 1)
			return put(6)
		}, flush, d.Checkpoint, retain, func() error { return put(2) }, func() error { return roll(l) },
		func() error { return put(3) }, flush,
	} {
		if err := do(); err != nil {
			return err
		}
	}
	end := l.EndOffset()
	if err := d.Close(); err != nil {
		return err
	}
	c.flushed = end
	return nil
}

// check recovers the logs from a crashed disk, and verifies that all flushed records have survived.
func (c *crashRun) check(disk *vfstest.Mem) error {
	d, err := crashDirs(disk, c.clock)
	if err != nil {
		return err
	}
	defer d.Close()
	for k, b := range d.broken {
		return fmt.Errorf("%v cannot be opened: %w", k, b.err)
	}
	l := d.Get("t", 0)
	if l == nil {
		if c.flushed > 0 {
			return errors.New("the log is gone")
		}
		return nil
	}
	if l.EndOffset() < c.flushed {
		return fmt.Errorf("the log ends at %d, %d was flushed", l.EndOffset(), c.flushed)
	}
	got, err := logtest.Values(l, l.StartOffset())
	if err != nil {
		return err
	}
	next := l.StartOffset()
	for _, g := range got {
		offset, value, _ := strings.Cut(g, ":")
		if offset != fmt.Sprint(next) && !(c.deleted && next < c.start) {
			return fmt.Errorf("offset %s after %d", offset, next-1)
		}
		fmt.Sscan(offset, &next)
		if c.written[next] != value {
			return fmt.Errorf("offset %d has %s, %s was written", next, value, c.written[next])
		}
		next++
	}
	if next != l.EndOffset() || !c.deleted && l.StartOffset() > 0 {
		return fmt.Errorf("read to %d of %d, start %d", next, l.EndOffset(), l.StartOffset())
	}
	// The recovered log must accept appends, and must keep its records across a clean restart.
	if _, err := appendLeader(l, logtest.Batch("after"), 99, log.Client); err != nil {
		return err
	}
	want, err := logtest.Values(l, l.StartOffset())
	if err != nil {
		return err
	}
	if err := d.Close(); err != nil {
		return err
	}
	if d, err = crashDirs(disk, c.clock); err != nil {
		return err
	}
	defer d.Close()
	if again, err := logtest.Values(d.Get("t", 0), d.Get("t", 0).StartOffset()); err != nil || fmt.Sprint(again) != fmt.Sprint(want) {
		return fmt.Errorf("after a clean restart: %v, %v; before: %v", again, err, want)
	}
	return nil
}

// This test simulates a crash at each operation that changes the disk, and then recovers the logs.
// It tries three outcomes of each crash:
//   - Only the synced data survives.
//   - The synced data and a random part of the rest survive.
//   - All data survives, as when only the process is killed.
func TestFlushedRecordsSurviveACrashAtEveryOperation(t *testing.T) {
	for what, c := range map[string]struct{ flushes, preallocate bool }{
		"flushed by the system": {}, "flush.messages=1": {true, false}, "flush.messages=1, preallocate": {true, true},
	} {
		t.Run(what, func(t *testing.T) {
			t.Parallel()
			crashEverywhere(t, c.flushes, c.preallocate)
		})
	}
}

func crashEverywhere(t *testing.T, flushes, preallocate bool) {
	whole := newCrashRun(-1, flushes, preallocate)
	if err := whole.run(); err != nil {
		t.Fatal(err)
	}
	if err := whole.check(whole.disk); err != nil {
		t.Fatal(err)
	}
	for at := 0; at < whole.changes; at += crashStep {
		c := newCrashRun(at, flushes, preallocate)
		if c.run() == nil {
			// The injected failure hit one of the last operations, which close the logs. The
			// scenario does not always get that error, so skip this run.
			continue
		}
		if err := c.check(c.disk.Crash(nil)); err != nil {
			t.Fatalf("operation %d, only what was synced: %v", at, err)
		}
		for seed := range kit.Seeds(kit.Size(2, 8)) {
			if err := c.check(c.disk.Crash(rand.New(rand.NewPCG(seed, uint64(at))))); err != nil {
				t.Fatalf("operation %d, seed %d: %v", at, seed, err)
			}
		}
		c.disk.Kill()
		d, err := crashDirs(c.disk, c.clock)
		if err != nil {
			t.Fatal(err)
		}
		abandonAll(d)
		if err := c.check(c.disk.Crash(rand.New(rand.NewPCG(99, uint64(at))))); err != nil {
			t.Fatalf("operation %d, killed, started, then a power failure: %v", at, err)
		}
		c.disk.Kill()
		if err := c.check(c.disk); err != nil {
			t.Fatalf("operation %d, killed: %v", at, err)
		}
	}
}
