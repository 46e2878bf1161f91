package log

import (
	"fmt"
	"testing"
	"time"
)

// A future log deletes only segments below its start. Its own retention could act on settings that the topic no longer has, and
// the records would be gone when it replaces the log.
func TestFutureLogHasNoRetentionOfItsOwn(t *testing.T) {
	f, clock := newDirsFixture(t), &testClock{ms: testEpochMs}
	f.o.Clock, f.o.Stepped = clock.now, true
	d := f.open()
	defer f.close(d)
	short := DefaultConfig()
	short.SegmentBytes, short.RetentionMs = 100, 1 // one batch in each segment
	l := f.create(d, "t", 0)
	l.SetConfig(short)
	future, err := d.CreateFuture("t", 0, d.Dirs()[1].ID)
	if err != nil {
		t.Fatal(err)
	}
	for i := range int32(5) {
		if _, err := future.AppendLeader(producerBatchOf(7, 0, i, fmt.Sprint("value ", i)), 0, Client); err != nil {
			t.Fatal(err)
		}
	}
	future.SetHighWatermark(future.EndOffset())
	if err := future.SetStartOffset(2); err != nil {
		t.Fatal(err)
	}

	forever := *short
	forever.RetentionMs = -1
	l.SetConfig(&forever)
	clock.ms += time.Hour.Milliseconds()
	d.Step()
	if start, segments := future.StartOffset(), future.Segments(); start != 2 || segments != 3 {
		t.Errorf("the future log starts at offset %d and has %d segments, want 2 and 3", start, segments)
	}
}
