package metalog

import (
	"errors"
	"io/fs"
	"strings"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/controller/journal"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
	"gregor/test/kit"
)

var errDisk = errors.New("the disk has failed")

// After a snapshot, the log fails to create a new segment. It must still accept appends, because a
// quorum observer carries on after this error. Reopening the log must find the appended records.
func TestLogReopensAfterACompactionThatCouldNotStartASegment(t *testing.T) {
	l := newTornLog(t)
	l.add(10, 10)
	l.fs = &vfs.Fault{FS: l.disk, Hook: func(op vfs.Op, name string) error {
		if op == vfs.OpCreate && strings.HasSuffix(name, logfile.IndexSuffix) {
			return errDisk
		}
		return nil
	}}
	c, empty := Checkpoint{End: 1, Epoch: 1, Index: 1}, journal.Snapshot{Values: func(func([]byte, error) bool) {}}
	kit.Must(t, WriteCheckpoint(l.disk, l.dir, c, VoterSet{}, empty, 1))
	if err := l.Compact(c); !errors.Is(err, errDisk) {
		t.Fatalf("got %v, want %v", err, errDisk)
	}
	l.add(10)
	l.Close()

	kit.Must(t, l.open())
	if got := l.EndOffset(); got != 3 {
		t.Errorf("the log ends at offset %d, want 3", got)
	}
}

type failingStat struct{ vfs.FS }

func (failingStat) Stat(string) (fs.FileInfo, error) { return nil, errDisk }

func TestTruncatedSegmentStaysRemovedIfStatFails(t *testing.T) {
	l := newTornLog(t)
	l.add(10, 10)
	kit.Must(t, l.roll())
	l.add(10)
	l.fs = failingStat{l.disk}
	kit.Must(t, l.Truncate(1))
	l.add(20)
	l.Close()

	kit.Must(t, l.open())
	if got := l.EndOffset(); got != 2 {
		t.Errorf("the log ends at offset %d, want 2", got)
	}
}

func TestInspectAcceptsTheMarkOfABatchWithSeveralTimestamps(t *testing.T) {
	l := newTornLog(t)
	b := record.NewBuilder(record.BuilderOptions{LeaderEpoch: 1})
	b.Append(1, nil, []byte("a"))
	b.Append(2, nil, []byte("b"))
	kit.Must(t, l.Append([]record.Batch{b.Build()}))
	applied, err := l.At(1).Decode(nil)
	kit.Must(t, err)
	l.Close()
	kit.Must(t, l.disk.Rename(l.dir, "/"+TopicDir))

	if s, err := Inspect(l.disk, "/", applied.Mark()); err != nil || s.EndOffset != 2 || s.Contradicts {
		t.Errorf("got %+v and %v, want a log that agrees with its own batch", s, err)
	}
}
