package jsonfile

import (
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
)

type note struct {
	Version int    `json:"version"`
	Text    string `json:"text"`
}

func TestAWrittenFileSurvivesAPowerFailure(t *testing.T) {
	disk := vfstest.NewMem(nil)
	if err := Write(disk, "/gregor-note.json", note{1, "a"}); err != nil {
		t.Fatal(err)
	}
	got, err := vfs.ReadFile(disk.Crash(nil), "/gregor-note.json", 100)
	if want := "{\n  \"version\": 1,\n  \"text\": \"a\"\n}\n"; err != nil || string(got) != want {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}

func TestDecodeAcceptsUnknownFieldsButNoOtherVersion(t *testing.T) {
	unchanged := note{Text: "unchanged"}
	for text, want := range map[string]note{
		`{"version": 1, "text": "a", "later": true}`: {1, "a"},
		`{"version": 2, "text": "a"}`:                unchanged,
		`{"text": "a"}`:                              unchanged,
		`{"version": 1, "text": "a"`:                 unchanged,
		``:                                           unchanged,
	} {
		got := unchanged
		err := Decode([]byte(text), 1, &got)
		if wantError := want == unchanged; got != want || (err != nil) != wantError {
			t.Errorf("%s: got %v, %v; want %v, error: %t", text, got, err, want, wantError)
		}
	}
}
