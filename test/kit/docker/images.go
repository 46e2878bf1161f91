package docker

import (
	"cmp"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"gregor/test/kit"
)

// Image returns the archive of gregor's image for this processor. It is in the directory
// $GREGOR_IMAGES, or else where `make dist` has put it.
func Image(t testing.TB) string {
	t.Helper()
	return findArchive(t, "-image.tar")
}

// MinimalImage is like Image for the image that has no shell.
func MinimalImage(t testing.TB) string {
	t.Helper()
	return findArchive(t, "-minimal.tar")
}

func findArchive(t testing.TB, suffix string) string {
	t.Helper()
	dir := cmp.Or(os.Getenv("GREGOR_IMAGES"), filepath.Join(kit.Root(), "build", "dist"))
	pattern := filepath.Join(dir, "gregor-*-linux-"+runtime.GOARCH+suffix)
	found, err := filepath.Glob(pattern)
	kit.Must(t, err)
	if len(found) != 1 {
		t.Fatalf("%d files match %s, want one; run make dist", len(found), pattern)
	}
	return found[0]
}
