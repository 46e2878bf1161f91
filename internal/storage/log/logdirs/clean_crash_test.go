package logdirs

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logtest"
	"gregor/test/kit"
)

// cleanCrash runs appends and compactions up to a simulated crash. The crash makes one chosen file
// operation fail, and all later ones too.
type cleanCrash struct {
	disk *vfstest.Mem
	// If cleanCrash.two is set, segments are so small that a compaction produces several of them.
	two     bool
	clock   *logtest.Clock
	changes int
	crashAt int
	m       logtest.KeyedLog
	flushed int64
	end     int64 // the offset after the last acknowledged append
}

func (c *cleanCrash) open(fsys vfs.FS) (*Dirs, error) {
	cfg := log.DefaultConfig()
	cfg.SegmentBytes, cfg.IndexIntervalBytes, cfg.SegmentIndexBytes = 1000, 1, 1200
	if c.two {
		cfg.SegmentBytes = 300
	}
	cfg.CleanupCompact, cfg.CleanupDelete, cfg.DeleteRetentionMs = true, false, 5
	cfg.MinCleanableRatio = 0.01
	d, err := Open(Options{Paths: []string{"/d"}, FS: fsys, Clock: c.clock.Now, Config: cfg, NodeID: 1,
		Cleaner: func() CleanerConfig { return CleanerConfig{Threads: 1, DedupeBytes: 1 << 20, LoadFactor: 0.9} }})
	if err == nil {
		d.background.stop() // so that each run does the same operations
		d.background.ctx = context.Background()
		for l := range d.All() {
			l.SetConfig(cfg)
		}
	}
	return d, err
}

// compact runs the log cleaner until nothing is left to compact, or a log fails.
func (c *cleanCrash) compact(d *Dirs) {
	for due := d.cleaner.due(); len(due) > 0; due = d.cleaner.due() {
		c.m.Clean = max(c.m.Clean, due[0].dirt.To)
		d.cleaner.clean(due[0], d.cleanerConfig())
		if due[0].l.Err() != nil {
			return
		}
	}
}

func (c *cleanCrash) run(fsys vfs.FS) error {
	d, err := c.open(fsys)
	if err != nil {
		return err
	}
	defer d.Close()
	l, err := d.Create("t", [16]byte{1}, 0, [16]byte{}, d.o.Config)
	if err != nil {
		return err
	}
	n := 0
	put := func(producer int64, keys ...string) error {
		for _, key := range keys {
			n++
			r := logtest.Keyed{Key: key, Value: fmt.Sprint("v", n), Producer: producer}
			if strings.HasPrefix(key, "-") {
				r.Key, r.Value = key[1:], ""
			}
			c.m.Add(r)
			if _, err := appendLeader(l, logtest.KeyedBatch(producer, 0, 0, producer > 0, record.None, r), 0, log.Coordinator); err != nil {
				return err
			}
			c.end = l.EndOffset()
		}
		l.SetHighWatermark(l.EndOffset())
		return nil
	}
	end := func(producer int64, commit bool) error {
		c.m.Decide(producer, !commit)
		_, err := l.AppendMarker(log.Marker{ProducerID: producer, Commit: commit}, 0)
		if err == nil {
			c.end = l.EndOffset()
			l.SetHighWatermark(c.end)
		}
		return err
	}
	flush := func() error {
		end := l.EndOffset()
		err := l.Flush(end)
		if err == nil {
			c.flushed = end
		}
		return err
	}
	compact := func() error { c.compact(d); return l.Err() }
	for _, do := range []func() error{
		func() error { return put(0, "a", "b", "a", "c") }, flush,
		func() error { return put(1, "a", "d") }, func() error { return roll(l) },
		func() error { return end(1, false) }, func() error { return put(0, "-b", "e") }, func() error { return roll(l) },
		func() error { return put(2, "f") }, func() error { return put(0, "c") },
		func() error { return roll(l) }, func() error { return end(2, true) }, flush,
		compact,
		func() error {
			return put(0, "g", "a")
		}, func() error { return roll(l) }, d.Checkpoint, func() error { c.clock.Ms += 10; return nil },
		func() error { return put(0, "h") }, compact,
		func() error { return put(0, "h", "f") }, func() error { return roll(l) }, func() error { return put(0, "i") }, compact,
		func() error { return put(0, "j") }, flush,
	} {
		if err := do(); err != nil {
			return err
		}
	}
	return d.Close()
}

// verify opens the log after a crash. It checks that no record below the promised offset is lost,
// and that none is duplicated. It then compacts the log and checks again.
func (c *cleanCrash) verify(disk *vfstest.Mem, promised int64) error {
	d, err := c.open(disk)
	if err != nil {
		return err
	}
	defer d.Close()
	if err := d.Broken("t", 0); err != nil {
		return err
	}
	l := d.Get("t", 0)
	if l == nil {
		if promised > 0 {
			return errors.New("the log is gone")
		}
		return nil
	}
	m := c.m
	if l.EndOffset() < promised || l.EndOffset() > m.End {
		return fmt.Errorf("the log ends at %d, promised were %d of %d", l.EndOffset(), promised, m.End)
	}
	m.Truncate(l.EndOffset())
	l.SetHighWatermark(l.EndOffset())
	for range 2 {
		if err := logtest.CheckKeyed(l, d.fs, &m, 300); err != nil {
			return err
		}
		if names := leftovers(disk); len(names) > 0 {
			return fmt.Errorf("%v are left", names)
		}
		if err := roll(l); err != nil {
			return err
		}
		c.compact(d)
		m.Clean = c.m.Clean
	}
	return l.Err()
}

// leftovers lists the temporary files that an interrupted compaction has left on the disk.
func leftovers(disk *vfstest.Mem) (names []string) {
	list, _ := disk.ReadDir("/d/t-0")
	for _, e := range list {
		if strings.HasSuffix(e.Name(), logfile.CleanedSuffix) || strings.HasSuffix(e.Name(), logfile.SwapSuffix) {
			names = append(names, e.Name())
		}
	}
	return names
}

func newCleanCrash(crashAt int, groups bool) *cleanCrash {
	c := &cleanCrash{two: groups, clock: &logtest.Clock{Ms: logtest.EpochMs}, crashAt: crashAt}
	c.disk = vfstest.NewMem(c.clock.Now)
	return c
}

func (c *cleanCrash) faults() vfs.FS { return c.faultsOn(c.disk) }

// faultsOn wraps a disk so that its first c.crashAt modifications succeed, and all later ones fail.
func (c *cleanCrash) faultsOn(disk *vfstest.Mem) vfs.FS {
	c.changes = 0
	return &vfs.Fault{FS: disk, Hook: func(op vfs.Op, _ string) error {
		if !op.Changes() {
			return nil
		}
		c.changes++
		if c.crashAt < 0 || c.changes <= c.crashAt {
			return nil
		}
		if c.changes == c.crashAt+1 && op == vfs.OpWrite {
			return &vfs.ShortWrite{N: 40, Err: logtest.ErrPower}
		}
		return logtest.ErrPower
	}}
}

// The test simulates a process crash or a power failure at every disk change during appends and
// compactions. It then does the same at every disk change during the following startup.
func TestCompactionSurvivesACrashAtEveryStep(t *testing.T) {
	for _, groups := range []bool{false, true} {
		for first := range 2 { // splits the crash points between two parallel subtests
			t.Run(fmt.Sprintf("groups=%v, from %d on", groups, first), func(t *testing.T) {
				t.Parallel()
				crashAtEveryChange(t, groups, first*crashStep, 2*crashStep)
			})
		}
	}
}

// crashAtEveryChange runs the test once per crash point. The crash points are the disk operations
// numbered first, first+step, first+2*step, and so on.
func crashAtEveryChange(t *testing.T, groups bool, first, step int) {
	whole := newCleanCrash(-1, groups)
	if err := whole.run(whole.faults()); err != nil {
		t.Fatal(err)
	}
	if whole.m.Clean == 0 {
		t.Fatal("nothing was compacted")
	}
	for at := first; at < whole.changes; at += step {
		c := newCleanCrash(at, groups)
		if err := c.run(c.faults()); err == nil && c.changes <= at {
			t.Fatalf("change %d was not reached", at)
		}
		m := c.m
		check := func(what string, disk *vfstest.Mem, promised int64) {
			t.Helper()
			c.m = m
			if err := c.verify(disk, promised); err != nil {
				t.Fatalf("%s at change %d: %v", what, at, err)
			}
		}
		check("power failure", c.disk.Crash(nil), c.flushed)
		for seed := range kit.Seeds(kit.Size(1, 3)) {
			disk := c.disk.Crash(rand.New(rand.NewPCG(seed, uint64(at))))
			// Also simulate a second crash at every disk operation of the restart. That is slow, so
			// except in soak runs, do it only for every tenth crash point.
			if seed == kit.Seed() && at%kit.Size(10, 1) == 0 && len(leftovers(disk)) > 0 {
				c.crashStart(disk, func(what string, disk *vfstest.Mem) { check(fmt.Sprint("seed ", seed, ", ", what), disk, c.flushed) })
			}
			check(fmt.Sprint("power failure, seed ", seed), disk, c.flushed)
		}
		c.disk.Kill()
		d, err := c.open(c.disk)
		if err != nil {
			t.Fatal(err)
		}
		abandonAll(d)
		check("kill, start, power failure", c.disk.Crash(rand.New(rand.NewPCG(99, uint64(at)))), c.flushed)
		c.disk.Kill()
		check("kill", c.disk, c.end)
	}
}

// crashStart simulates a power failure at each disk change during startup, and checks each result.
// It works on copies, so the given disk is not modified.
func (c *cleanCrash) crashStart(disk *vfstest.Mem, check func(what string, disk *vfstest.Mem)) {
	for c.crashAt = 0; ; c.crashAt++ {
		again := disk.Crash(nil) // copies the disk; all its data is already synced
		d, err := c.open(c.faultsOn(again))
		if err == nil {
			d.background.stop()
			for l := range d.All() {
				l.Maintenance().Abandon()
			}
		}
		changes, seed := c.changes, uint64(c.crashAt)
		check(fmt.Sprint("start ended at change ", c.crashAt), again.Crash(rand.New(rand.NewPCG(seed, seed))))
		if changes <= c.crashAt {
			return
		}
	}
}
