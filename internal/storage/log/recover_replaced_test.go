package log

import (
	"fmt"
	"path/filepath"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
	"gregor/internal/storage/log/logtest"
)

// copyTo copies the log's files into dir. It overwrites files of the same name, and keeps all
// others.
func (x *txnLog) copyTo(dir string) {
	x.clock.Ms += 1000
	x.check(x.fs.MkdirAll(dir))
	names, err := x.fs.ReadDir(x.opts.Dir)
	x.check(err)
	for _, e := range names {
		b, err := logio.ReadFile(x.fs, filepath.Join(x.opts.Dir, e.Name()))
		x.check(err)
		x.check(vfs.WriteFile(x.fs, filepath.Join(dir, e.Name()), b, vfs.Synced))
	}
}

// A log is copied twice into the same directory, before and after a compaction. The first copy
// includes a segment that is only half full. The later records of that segment exist only in the
// merged segment of the second copy, and recovery must keep them.
func TestLogCopiedBeforeAndAfterACompactionIsWhole(t *testing.T) {
	for _, stop := range []string{"clean", "clean, with a list", "killed"} {
		t.Run(stop, func(t *testing.T) {
			x := newTxnLog(t)
			x.opts.Config.CleanupCompact, x.opts.Config.CleanupDelete = true, false
			for i := range 12 {
				x.append(x.l, logtest.KeyedBatch(0, 0, 0, false, record.None, logtest.Keyed{Key: fmt.Sprint(i % 8), Value: "v"}))
				if i%3 == 2 {
					sealAndCommit(t, x.l)
				}
				if i == 6 {
					x.copyTo("/copy/t-0")
				}
			}
			x.check(compactNow(new(logtest.KeyedLog), x.l, smallMap))
			want, err := logtest.Values(x.l, 0)
			x.check(err)
			x.restart(true)
			x.copyTo("/copy/t-0")

			x.opts.Dir = "/copy/t-0"
			switch stop {
			case "clean, with a list":
				x.opts.AtStop = logfile.SegmentList{Bases: []int64{0, 12}}
			case "killed":
				x.opts.CleanShutdown, x.opts.RecoveryPoint = false, 0
			}
			l := x.open()
			x.expect(l, 0, want...)
			x.expect(l, 7, want[3:]...)
			x.check(scrubAll(l))
			if l.Segments() != 2 || len(l.Damages()) > 0 {
				t.Errorf("the copy has %d segments and the damage %v, want 2 and none", l.Segments(), l.Damages())
			}
		})
	}
}

func TestFlippedOffsetReplacesNoSegment(t *testing.T) {
	x := newTxnLog(t)
	for range 4 {
		x.append(x.l, logtest.Batch("v"))
		x.check(x.l.Roll())
	}
	logtest.Flip(t, x.fs, logfile.SegmentPath(x.opts.Dir, 0, logfile.LogSuffix), 7, 1)
	x.restart(true)
	x.expect(x.l, 1, "1:v", "2:v", "3:v")
	_, err := logtest.Values(x.l, 0)
	logtest.ExpectError(t, err, ErrDamaged)
}
