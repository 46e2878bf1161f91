package kit

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// outcome is a fake testing.TB whose Failed method returns a preset value.
type outcome struct {
	testing.TB
	failed bool
}

func (o outcome) Failed() bool { return o.failed }

// The whole log of a test is kept if the test fails, and only then.
func TestKeepIfFailed(t *testing.T) {
	text := strings.Repeat("a line\n", 1000)
	for name, want := range map[string]int{"fails": 1, "passes": 0} {
		own := fmt.Sprint(name, "-", os.Getpid()) // copies of this test may run at once
		dir := filepath.Join(Root(), "build", "failed", "TestKeepIfFailed-"+own)
		t.Cleanup(func() { _ = os.RemoveAll(dir) })
		t.Run(own, func(t *testing.T) {
			KeepIfFailed(outcome{t, name == "fails"}, "node 1", func() string { return text })
		})
		files, _ := filepath.Glob(filepath.Join(dir, "node-1-*.log"))
		if len(files) != want {
			t.Fatalf("a test that %s has left the files %v, want %d", name, files, want)
		}
		for _, file := range files {
			if got, err := os.ReadFile(file); string(got) != text {
				t.Errorf("got %d bytes and error %v, want all %d bytes", len(got), err, len(text))
			}
		}
	}
}
