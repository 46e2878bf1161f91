package main

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"gregor/test/kit"
)

func write(t *testing.T, path, text string) {
	t.Helper()
	kit.Must(t, os.MkdirAll(filepath.Dir(path), 0o755))
	kit.Must(t, os.WriteFile(path, []byte(text), 0o644))
}

// enterRepository changes into a new repository, and returns a function that commits all its files.
func enterRepository(t *testing.T) (commit func()) {
	kit.Needs(t, "git")
	t.Chdir(t.TempDir())
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	kit.MustGet(git("init"))
	return func() {
		kit.MustGet(git("add", "."))
		kit.MustGet(git("-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "-m", "a change"))
	}
}

const (
	head    = "package p\n"
	helpers = "func outer() { inner() }\nfunc inner() { _ = limit }\nfunc (w) Write() {}\nfunc TestMain() {}\n"
	testA   = "func TestA() { outer() }\n"
	testB   = "func TestB() {}\n"
)

func TestOnlyNewAndChangedTestsAreChosen(t *testing.T) {
	commit := enterRepository(t)
	write(t, "p/a_test.go", head+testA+testB)
	write(t, "p/helpers_test.go", head+helpers+"const limit = 1\n")
	commit()
	for _, c := range []struct {
		change string
		files  map[string]string
		want   string
	}{
		{"nothing", nil, "map[]"},
		{"a comment", map[string]string{"p/a_test.go": head + "// A comment.\n" + testA + testB}, "map[]"},
		{"a move", map[string]string{"p/a_test.go": head + testA, "p/b_test.go": head + testB}, "map[]"},
		{"a deletion", map[string]string{"p/a_test.go": head + testA}, "map[]"},
		{"a test", map[string]string{"p/a_test.go": head + testA + "func TestB() { f() }\n"}, "map[p:[TestB]]"},
		{"an untracked file", map[string]string{"q/c_test.go": head + "func FuzzC() {}\nfunc Testify() {}\n"}, "map[q:[FuzzC]]"},
		{"another system's file", map[string]string{"p/c_plan9_test.go": head + "func TestC() {}\n"}, "map[]"},
		{"a helper's constant", map[string]string{"p/helpers_test.go": head + helpers + "const limit = 2\n"}, "map[p:[TestA]]"},
		{"a method that no test names", map[string]string{"p/c_test.go": head + "func (w) Close() {}\n"}, "map[p:[TestA TestB]]"},
		{"testdata", map[string]string{"p/testdata/x/c_test.go": head + "func TestC() {}\n"}, "map[p:[TestA TestB]]"},
	} {
		for path, text := range c.files {
			write(t, path, text)
		}
		if got := fmt.Sprint(kit.MustGet(changedTests(""))); got != c.want {
			t.Errorf("after a change of %s: got %s, want %s", c.change, got, c.want)
		}
		kit.MustGet(git("checkout", "."))
		kit.MustGet(git("clean", "-fd"))
	}
}

func TestCommitsCountFromTheMergeBase(t *testing.T) {
	commit := enterRepository(t)
	write(t, "a_test.go", head+testA)
	commit()
	kit.MustGet(git("update-ref", "refs/remotes/origin/main", "HEAD"))
	write(t, "b_test.go", head+testB)
	commit()
	for since, want := range map[string]string{"": "map[.:[TestB]]", "HEAD": "map[]"} {
		if got := fmt.Sprint(kit.MustGet(changedTests(since))); got != want {
			t.Errorf("since %q: got %s, want %s", since, got, want)
		}
	}
	if got, err := changedTests("no-such-commit"); err == nil {
		t.Errorf("got %v for an unknown commit, want an error", got)
	}
}

func TestOnlyMatchesWholeNames(t *testing.T) {
	t.Chdir(t.TempDir())
	write(t, "p/a_test.go", head+testA+testB+helpers)
	for only, want := range map[string]string{"./p/": "map[p:[TestA TestB]]", "p:TestB|Test": "map[p:[TestB]]"} {
		if got := fmt.Sprint(kit.MustGet(namedTests(only))); got != want {
			t.Errorf("%s: got %s, want %s", only, got, want)
		}
	}
	for _, only := range []string{"p:Test", "p:(", "q"} {
		if got, err := namedTests(only); err == nil {
			t.Errorf("%s: got %v, want an error", only, got)
		}
	}
}
