package kit

import (
	"net/url"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
)

// NotFound is the text with which this operating system reports that a file is missing from an
// existing directory.
var NotFound = syscall.ENOENT.Error()

// FileURL returns the file: URL of an absolute path, such as file:///C:/keys.json on Windows.
func FileURL(path string) string {
	u := url.URL{Scheme: "file", Path: "/" + strings.TrimPrefix(filepath.ToSlash(path), "/")}
	return u.String()
}

// SkipOnWindows skips a test of something that Windows does not have.
func SkipOnWindows(t testing.TB, reason string) {
	t.Helper()
	if runtime.GOOS == "windows" {
		t.Skip(reason)
	}
}
