package log

import (
	"bytes"
	"strings"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
	"gregor/internal/storage/log/logtest"
)

// rollFixture is a log with flush.messages=1, so its recovery point is always at its end.
type rollFixture struct {
	*fixture
	l      *Log
	nowMs  int64  // the timestamp of the latest record
	onSync func() // runs before the next sync of an index; may be nil
}

func (f *rollFixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *rollFixture) appendNewer() {
	f.nowMs++
	f.append(f.l, logtest.BatchAt(f.nowMs, "value"))
}

func (f *rollFixture) dueMs() int64 { return logtest.EpochMs + 2*f.opts.Config.segmentMs() }

func (f *rollFixture) prepare() { f.must(f.l.Maintenance().PrepareRoll(f.dueMs())) }

func (f *rollFixture) restart(clean bool) {
	if clean {
		f.must(f.l.Close())
	}
	f.opts.CleanShutdown, f.opts.SameBoot, f.opts.RecoveryPoint = clean, true, f.l.RecoveryPoint()
	f.l = f.open()
}

// Recovery does not read a segment that ends at the recovery point. So its files must be final and
// durable before the next segment is created. The roll itself syncs only if nobody else has.
func TestFlushedSegmentIsDurableBeforeItsSuccessorExists(t *testing.T) {
	for name, c := range map[string]struct {
		before func(*rollFixture)
		waits  bool
	}{
		"nothing":                   {func(*rollFixture) {}, true},
		"prepared":                  {(*rollFixture).prepare, false},
		"a clean stop":              {func(f *rollFixture) { f.restart(true) }, false},
		"a kill":                    {func(f *rollFixture) { f.restart(false) }, true},
		"not due":                   {func(f *rollFixture) { f.must(f.l.Maintenance().PrepareRoll(f.nowMs)) }, true},
		"append after":              {func(f *rollFixture) { f.prepare(); f.appendNewer() }, true},
		"append during":             {func(f *rollFixture) { f.onSync = f.appendNewer; f.prepare() }, true},
		"append after a clean stop": {func(f *rollFixture) { f.restart(true); f.appendNewer() }, true},
		"an index rebuilt":          {func(f *rollFixture) { _ = f.l.rebuildIndexes(f.l.active()) }, true},
		"truncation after":          {func(f *rollFixture) { f.prepare(); f.must(f.l.TruncateTo(2)) }, true},
	} {
		t.Run(name, func(t *testing.T) {
			f := &rollFixture{fixture: newFixture(t), nowMs: logtest.EpochMs}
			disk := f.fs.(*vfstest.Mem)
			f.opts.Config.FlushMessages = 1
			f.opts.Config.SegmentMs = 1000
			var crashed *vfstest.Mem
			syncs := 0
			f.faulty().Hook = func(op vfs.Op, name string) error {
				if do := f.onSync; op == vfs.OpSync && do != nil && strings.HasSuffix(name, logfile.IndexSuffix) {
					f.onSync = nil
					do()
				}
				if crashed == nil && (op == vfs.OpSync || op == vfs.OpSyncDir) {
					syncs++
				}
				if op == vfs.OpCreate && strings.HasSuffix(name, logfile.LogSuffix) {
					crashed = disk.Crash(nil)
				}
				return nil
			}
			f.l = f.open()
			for range 3 {
				f.appendNewer()
			}
			c.before(f)
			crashed, syncs = nil, 0
			f.append(f.l, logtest.BatchAt(f.dueMs(), "rolls"))
			if f.l.Segments() != 2 || (syncs > 0) != c.waits {
				t.Fatalf("%d segments after %d syncs, want 2 segments, and syncs: %v", f.l.Segments(), syncs, c.waits)
			}
			for _, suffix := range []string{logfile.LogSuffix, logfile.IndexSuffix, logfile.TimeIndexSuffix} {
				path := logfile.SegmentPath(f.opts.Dir, 0, suffix)
				want, err := logio.ReadFile(disk, path)
				f.must(err)
				if got, err := logio.ReadFile(crashed, path); err != nil || !bytes.Equal(got, want) {
					t.Errorf("after a power failure, %s has %x, %v; want %x", path, got[:min(len(got), 40)], err, want[:min(len(want), 40)])
				}
			}
		})
	}
}

// Apache Kafka assumes that a cleanly closed log without a snapshot has no producers. It would
// forget their sequence numbers and their open transactions.
func TestCloseAfterAPreparedRollWritesTheProducerSnapshot(t *testing.T) {
	f := &rollFixture{fixture: newFixture(t), nowMs: logtest.EpochMs}
	f.opts.Config.FlushMessages = 1
	f.opts.Config.SegmentMs = 1000
	f.l = f.open()
	b := record.NewBuilder(record.BuilderOptions{Producer: &record.Producer{ID: 7}})
	b.Append(f.nowMs, nil, []byte("value"))
	f.append(f.l, b.Build())
	f.prepare()
	f.must(f.l.Close())
	if entries, err := f.l.readSnapshot(1); err != nil || len(entries) != 1 {
		t.Errorf("the snapshot at the log end has %v, %v; want one producer", entries, err)
	}
}
