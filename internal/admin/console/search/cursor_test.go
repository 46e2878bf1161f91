package search

import (
	"slices"
	"testing"
	"time"
)

func TestCursorsOfAnySizeFitIntoAnAddress(t *testing.T) {
	all, topic := NewCursors(), [16]byte{1}
	for _, partitions := range []int{1, 50, 1000, 100_000} {
		want := Cursor{time.UnixMilli(7), append(slices.Repeat([]int64{1 << 40}, partitions), -1)}
		token := all.Token(topic, want)
		got, err := all.Parse(topic, token)
		if err != nil || len(token) > maxTokenBytes || !got.Now.Equal(want.Now) || !slices.Equal(got.Offsets, want.Offsets) {
			t.Errorf("the token of %d partitions has %d bytes, and gives %d offsets: %v", partitions, len(token), len(got.Offsets), err)
		}
		if _, err := all.Parse([16]byte{2}, token); err == nil {
			t.Error("the token is accepted for another topic")
		}
		for length := range len(token) {
			if _, err := all.Parse(topic, token[:length]); err == nil {
				t.Errorf("the first %d bytes of %s are accepted", length, token)
			}
		}
	}
}

func TestOldCursorsAreForgotten(t *testing.T) {
	all, offsets := NewCursors(), make([]int64, keptCursorBytes/8)
	oldest := all.Token([16]byte{}, Cursor{Offsets: offsets})
	for range 8 {
		offsets[0]++
		all.Token([16]byte{}, Cursor{Offsets: offsets})
	}
	if _, err := all.Parse([16]byte{}, oldest); err != ErrStaleCursor || all.keptBytes > keptCursorBytes {
		t.Errorf("%d bytes are kept, and the oldest cursor gives the error %v", all.keptBytes, err)
	}
}

func FuzzCursor(f *testing.F) {
	all := NewCursors()
	f.Add(all.Token([16]byte{}, Cursor{Offsets: []int64{5, -1}}))
	f.Fuzz(func(t *testing.T, token string) {
		want, _ := all.Parse([16]byte{}, token)
		got, err := all.Parse([16]byte{}, all.Token([16]byte{}, want))
		if err != nil || !slices.Equal(got.Offsets, want.Offsets) {
			t.Errorf("got %v with %v, want %v", got, err, want)
		}
	})
}
