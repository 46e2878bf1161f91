package logdirs

import (
	"testing"
	"time"

	"gregor/internal/storage/log"
)

func TestFlushIsDueAfterTheClockWasSetBack(t *testing.T) {
	f := newSteppedFixture(t)
	l := f.committed(f.open(), "/a", 0, "a")
	c := log.DefaultConfig()
	c.FlushMs = time.Hour.Milliseconds()
	l.SetConfig(c)
	for want, now := range []time.Time{time.Now(), time.Now().Add(-time.Minute)} {
		if err := l.Maintenance().FlushIfDue(now); err != nil || l.RecoveryPoint() != int64(want) {
			t.Errorf("flushed up to %d, %v; want %d", l.RecoveryPoint(), err, want)
		}
	}
}
