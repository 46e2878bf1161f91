package log

import (
	"testing"

	"gregor/internal/storage/log/logtest"
)

func TestAppendAtAppendsOnlyAtTheEnd(t *testing.T) {
	f := newFixture(t)
	l := f.open()
	f.append(l, logtest.Batch("a"))
	for _, offset := range []int64{0, 2} {
		_, err := l.AppendAt(logtest.Batch("stale"), 0, offset)
		logtest.ExpectError(t, err, ErrUnexpectedOffset)
	}
	if _, err := l.AppendAt(logtest.Batch("b"), 0, 1); err != nil {
		t.Fatal(err)
	}
	f.expect(l, 0, "0:a", "1:b")
}
