package replica

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"

	"gregor/internal/storage/log"
	"gregor/internal/storage/log/producer"
)

// copyOf copies p's whole log into a new future log in the directory /b, without starting a move.
func (d *manyDirs) copyOf(p *Partition) *log.Log {
	d.t.Helper()
	f, err := d.dirs.CreateFuture(p.topic, p.index, d.dirID("/b"))
	for err == nil && f.EndOffset() < p.Log().EndOffset() {
		_, err = copyOnce(p.Log(), f)
	}
	if err != nil {
		d.t.Fatal(err)
	}
	return f
}

// wantMoved finishes a replica's move to the log directory /b, and checks that its records are
// unchanged.
func (d *manyDirs) wantMoved(p *Partition) {
	d.t.Helper()
	want := logValues(d.t, p.Log())
	d.runMove(func() { d.manager.resumeMove(p) })
	if got := logValues(d.t, p.Log()); d.pathOf(p) != "/b" || !slices.Equal(got, want) {
		d.t.Errorf("the replica is in %s with %v, want /b and %v", d.pathOf(p), got, want)
	}
}

// A replica is being moved to another log directory. The source log is truncated and gets different
// records, just after it was compared with the future log. The future log must not keep the
// truncated records.
func TestCopyDoesNotContinueTruncatedRecords(t *testing.T) {
	withDirs(t, func(d *manyDirs) {
		d.topic("t", 1)
		p := d.partition("t", 0)
		d.fill(p, 0, 20)
		l, f := p.Log(), d.copyOf(p)
		err := l.TruncateTo(10)
		for err == nil && l.EndOffset() < 30 {
			_, err = l.AppendGuarded(batch("new"), 1, log.Coordinator, producer.Unverified)
		}
		_, copyErr := copyOnce(l, f)
		if err := errors.Join(err, copyErr); err != nil {
			d.t.Fatal(err)
		}
		d.wantMoved(p)
	})
}

// An interrupted move of a compacted log to another directory must start from scratch. While the
// target disk was offline, compaction may have removed both a record and its tombstone from the
// source. The future log would then keep the deleted record forever.
func TestOldCopyOfACompactedLogBeginsAgain(t *testing.T) {
	withDirs(t, func(d *manyDirs) {
		d.topic("t", 1)
		p := d.partition("t", 0)
		compacted := *p.Log().Config()
		compacted.CleanupCompact = true
		f := d.copyOf(p)
		if _, err := f.AppendGuarded(batch("only in the copy"), 0, log.Coordinator, producer.Unverified); err != nil {
			d.t.Fatal(err)
		}
		d.fill(p, 0, 5)
		p.Log().SetConfig(&compacted)
		d.wantMoved(p)
	})
}

// A replica has lost its log, and its empty replacement is moved to another log directory. The
// broker must not tell the controller the new directory until a leader has answered a fetch. If the
// broker restarts before then, it needs the old directory in the metadata to detect the loss.
func TestMoveOfAnUnansweredRefillIsNotReported(t *testing.T) {
	withDirs(t, func(d *manyDirs) {
		d.topic("t", 1)
		p := d.partition("t", 0)
		synctest.Wait()
		before, _ := d.requests()
		p.refill.Store(refillUnanswered)
		d.copyOf(p)
		d.wantMoved(p)
		if asked, _ := d.requests(); asked != before {
			d.t.Error("the controller was told the directory of the empty log")
		}
	})
}
