package log

import (
	"context"
	"testing"

	"gregor/internal/storage/log/logtest"
)

// Retention deletes a rolled segment before the segment is flushed. A flush up to that segment's
// end must succeed without syncing the later segments.
func TestFlushOfADeletedSegmentLeavesLaterOnes(t *testing.T) {
	f := newFixture(t)
	l := f.open()
	f.append(l, logtest.ProducerBatch(7, 0, 0, "a"))
	if err := l.Roll(); err != nil {
		t.Fatal(err)
	}
	f.append(l, logtest.ProducerBatch(7, 0, 1, "b"))
	if err := l.SetStartOffset(1); err != nil {
		t.Fatal(err)
	}
	if n, err := l.DeleteOldSegments(context.Background()); n != 1 || err != nil {
		t.Fatalf("%d segments were deleted: %v", n, err)
	}
	if err := l.Flush(1); err != nil || l.RecoveryPoint() != 1 {
		t.Errorf("the recovery point is %d, want 1: %v", l.RecoveryPoint(), err)
	}
}
