package main

import (
	"path/filepath"
	"testing"
)

func TestTwoSoaksShareTheHistory(t *testing.T) {
	path := filepath.Join(t.TempDir(), "soak.json")
	for _, name := range []string{"first", "second"} {
		h := &history{path: path, commit: "c", last: map[string]lastRun{}}
		if err := h.note(result{check: check{name: name}}); err != nil {
			t.Fatal(err)
		}
	}
	h, err := readHistory(path, "c")
	if err != nil || len(h.last) != 2 {
		t.Errorf("got %+v and %v, want the results of both soaks", h, err)
	}
}
