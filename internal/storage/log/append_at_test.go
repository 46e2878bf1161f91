package log

import "testing"

func TestAppendAtAppendsOnlyAtTheEnd(t *testing.T) {
	f := newFixture(t)
	l := f.open()
	f.append(l, batch("a"))
	for _, offset := range []int64{0, 2} {
		_, err := l.AppendAt(batch("stale"), 0, offset)
		expectError(t, err, ErrUnexpectedOffset)
	}
	if _, err := l.AppendAt(batch("b"), 0, 1); err != nil {
		t.Fatal(err)
	}
	f.expect(l, 0, "0:a", "1:b")
}
