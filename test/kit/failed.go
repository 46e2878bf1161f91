package kit

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

var unsafeInFileName = regexp.MustCompile(`[^\w.-]+`)

// KeepIfFailed writes a whole log to a file in build/failed if the test fails. The test's output
// has room only for the end of a log, and a rare failure may not come again.
func KeepIfFailed(t testing.TB, name string, log func() string) {
	t.Cleanup(func() {
		if !t.Failed() || log() == "" {
			return
		}
		path, err := keepLog(t.Name(), name, log())
		if err != nil {
			t.Logf("cannot keep the log of %s: %v", name, err)
			return
		}
		t.Logf("the whole log of %s is in %s", name, path)
	})
}

func keepLog(test, name, text string) (path string, err error) {
	dir := filepath.Join(Root(), "build", "failed", fileName(test))
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	// Each log gets a new file, so that the next run of the test overwrites nothing.
	file, err := os.CreateTemp(dir, fileName(name)+"-*.log")
	if err != nil {
		return "", err
	}
	defer file.Close()
	_, err = file.WriteString(text)
	return file.Name(), err
}

func fileName(text string) string {
	name := unsafeInFileName.ReplaceAllString(text, "-")
	return name[:min(len(name), 200)]
}
