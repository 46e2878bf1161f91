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
	for want, now := range map[bool]time.Time{false: time.Now(), true: time.Now().Add(-time.Minute)} {
		if due := l.Maintenance().IsFlushDue(now); due != want {
			t.Errorf("a flush is due at %v: %v, want %v", now, due, want)
		}
	}
}
