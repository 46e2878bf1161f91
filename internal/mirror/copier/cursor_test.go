package copier

import (
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
	"gregor/internal/storage/replica"
)

// memoryLog is a Target, and also serves as the log of a source.
type memoryLog struct {
	batches      []record.Batch
	start        int64
	config       log.Config
	abortedBelow int64
}

// logOf returns a log with one batch for each value. "" is a record that compaction has removed.
func logOf(values ...string) *memoryLog {
	l := &memoryLog{}
	for offset, value := range values {
		if value != "" {
			builder := record.NewBuilder(record.BuilderOptions{BaseOffset: int64(offset)})
			builder.Append(1, nil, []byte(value))
			l.batches = append(l.batches, builder.Build())
		}
	}
	return l
}

func (l *memoryLog) end() int64 {
	if len(l.batches) == 0 {
		return l.start
	}
	return l.batches[len(l.batches)-1].NextOffset()
}

func (l *memoryLog) Position() (replica.MirrorPosition, error) {
	return replica.MirrorPosition{Start: l.start, HighWatermark: l.end(), End: l.end(), Config: &l.config}, nil
}

func (l *memoryLog) BatchAt(offset int64) (record.Batch, error) {
	if i := slices.IndexFunc(l.batches, func(b record.Batch) bool { return b.BaseOffset() == offset }); i >= 0 {
		return l.batches[i], nil
	}
	return nil, nil
}

func (l *memoryLog) Append(batches []byte) error {
	for len(batches) > 0 {
		b, rest, err := record.Next(batches)
		if err != nil {
			return err
		}
		l.batches = append(l.batches, b)
		batches = rest
	}
	return nil
}

func (l *memoryLog) AbortOpen(below int64) error {
	l.abortedBelow = below
	return nil
}

func (l *memoryLog) RaiseStart(offset int64) error {
	l.start = offset
	return nil
}

func (l *memoryLog) answer(offset int64) *Part {
	part := &Part{Start: l.start, Stable: l.end(), End: l.end(), IsOutOfRange: offset < l.start || offset > l.end()}
	for _, b := range l.batches {
		if b.LastOffset() >= offset && !part.IsOutOfRange {
			part.Batches = append(part.Batches, b...)
		}
	}
	return part
}

func (l *memoryLog) startingAt(offset int64) *memoryLog {
	l.batches = slices.DeleteFunc(l.batches, func(b record.Batch) bool { return b.LastOffset() < offset })
	l.start = offset
	return l
}

var cursorTime = time.Unix(1e9, 0)

func newCursor(target *memoryLog) *cursor {
	return &cursor{target: target, lastEpoch: -1, Progress: Progress{SourceEnd: -1, CaughtUpAt: cursorTime}}
}

// follow fetches a few times from a source that finds nothing wrong with any epoch. It returns the
// last error.
func (c *cursor) follow(source *memoryLog, now time.Time) (err error) {
	for range 4 {
		var offset int64
		offset, _, err = c.position()
		if err == nil {
			_, err = c.take(source.answer(offset), true, now)
		}
		c.followStart()
	}
	return err
}

func expectCopy(t *testing.T, target *memoryLog, err error, wantEnd int64, wantError string) {
	t.Helper()
	if target.end() != wantEnd || (err == nil) != (wantError == "") || err != nil && !strings.Contains(err.Error(), wantError) {
		t.Errorf("the copy ends at %d with the error %v, want %d and %q", target.end(), err, wantEnd, wantError)
	}
}

func TestACursorGoesOnOnlyIfTheSourceContinuesTheCopy(t *testing.T) {
	for _, c := range []struct {
		name      string
		source    *memoryLog
		wantEnd   int64
		wantError string
	}{
		{"the same records", logOf("a", "b", "c"), 3, ""},
		{"the last record is compacted away", logOf("a", "", "c"), 3, ""},
		{"another last record", logOf("a", "x", "c"), 2, "another record at offset 1"},
		{"fewer records", logOf("a"), 2, "the source ends at offset 1"},
		{"no records", logOf(), 2, "has lost some"},
	} {
		t.Run(c.name+", with a new leader", func(t *testing.T) {
			target := logOf("a", "b")
			expectCopy(t, target, newCursor(target).follow(c.source, cursorTime), c.wantEnd, c.wantError)
		})
		t.Run(c.name+", after a broken connection", func(t *testing.T) {
			target := logOf()
			at := newCursor(target)
			expectCopy(t, target, at.follow(logOf("a", "b"), cursorTime), 2, "")
			at.restart()
			expectCopy(t, target, at.follow(c.source, cursorTime), c.wantEnd, c.wantError)
		})
	}
}

func TestASuspicionOutlastsTheRecordsThatCausedIt(t *testing.T) {
	target := logOf("a", "b")
	c := newCursor(target)
	expectCopy(t, target, c.follow(logOf("a", "x", "c"), cursorTime), 2, "another record")
	expectCopy(t, target, c.follow(logOf("a", "x", "c").startingAt(2), cursorTime), 2, "another record")
	if target.start != 0 {
		t.Errorf("the copy starts at offset %d, want 0", target.start)
	}
}

func TestACursorSkipsAndCountsWhatTheSourceHasDeleted(t *testing.T) {
	for name, values := range map[string][]string{"records are left": {"a", "b", "c", "d", "e"}, "nothing is left": {"a", "b", "c", "d"}} {
		t.Run(name, func(t *testing.T) {
			target := logOf("a")
			c := newCursor(target)
			expectCopy(t, target, c.follow(logOf(values...).startingAt(4), cursorTime), int64(len(values)), "")
			if c.Missed != 3 || target.start != 4 || target.abortedBelow == 0 {
				t.Errorf("%d offsets are missed, the copy starts at %d, and transactions are aborted below %d; want 3, 4 and an abort",
					c.Missed, target.start, target.abortedBelow)
			}
		})
	}
}

func TestACompactedCopyStopsAfterALongAbsence(t *testing.T) {
	target := logOf("a", "b")
	target.config = log.Config{CleanupCompact: true, DeleteRetentionMs: time.Hour.Milliseconds()}
	source := logOf("a", "b", "", "d")
	c := newCursor(target)
	expectCopy(t, target, c.follow(source, cursorTime.Add(2*time.Hour)), 2, "Tombstones may be gone")
	expectCopy(t, target, newCursor(target).follow(source, cursorTime.Add(time.Minute)), 4, "")
}

func TestAnOffsetBeyondTheEndOfTheSourceIsRefused(t *testing.T) {
	target := logOf()
	part := logOf("a").answer(0)
	record.Batch(part.Batches).SetBaseOffset(1 << 60)
	_, err := newCursor(target).take(part, true, cursorTime)
	expectCopy(t, target, err, 0, "damaged batch")
}
