package generated

import "testing"

func TestCellKeepsWhatMarkdownWouldChange(t *testing.T) {
	got := Cell("Use --all (or a|b), <x>, * and\n__consumer_offsets.")
	want := "Use `--all` (or `a\\|b`), `<x>`, `*` and `__consumer_offsets`."
	if got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
