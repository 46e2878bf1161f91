package logdirs

import (
	"fmt"
	"testing"
	"time"

	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logtest"
)

// A future log is the copy that is made when a replica moves to another log directory. It must
// delete only the segments below its start offset. If it applied retention, outdated settings could
// delete records that the original still has.
func TestFutureLogHasNoRetentionOfItsOwn(t *testing.T) {
	f, clock := newDirsFixture(t), &logtest.Clock{Ms: logtest.EpochMs}
	f.o.Clock, f.o.Stepped = clock.Now, true
	d := f.open()
	defer f.close(d)
	short := log.DefaultConfig()
	short.SegmentBytes, short.RetentionMs = 100, 1 // one batch in each segment
	l := f.create(d, "t", 0)
	l.SetConfig(short)
	future, err := d.CreateFuture("t", 0, d.Dirs()[1].ID)
	if err != nil {
		t.Fatal(err)
	}
	for i := range int32(5) {
		if _, err := appendLeader(future, logtest.ProducerBatch(7, 0, i, fmt.Sprint("value ", i)), 0, log.Client); err != nil {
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
	clock.Ms += time.Hour.Milliseconds()
	d.Step()
	if start, segments := future.StartOffset(), future.Segments(); start != 2 || segments != 3 {
		t.Errorf("the future log starts at offset %d and has %d segments, want 2 and 3", start, segments)
	}
}
