//go:build !windows

package process

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gregor/test/kit"
)

// newLogFile returns a log file that rotates at 10 bytes and keeps two old files. It also returns a
// file that plays the role of stderr.
func newLogFile(t *testing.T, dir string) (*logFile, *os.File) {
	f := &logFile{Rotation: Rotation{MaxBytes: 10, OldFiles: 2}, path: filepath.Join(dir, "log"), failed: func(err error) { t.Error(err) }}
	for range 2 {
		stream, err := openLog(f.path)
		kit.Must(t, err)
		t.Cleanup(func() { _ = stream.Close() })
		f.streams = append(f.streams, stream)
	}
	f.out = f.streams[0]
	return f, f.streams[1]
}

func filesIn(t *testing.T, dir string) map[string]string {
	entries, err := os.ReadDir(dir)
	kit.Must(t, err)
	files := map[string]string{}
	for _, e := range entries {
		text, _ := os.ReadFile(filepath.Join(dir, e.Name())) // a directory counts as empty
		files[e.Name()] = string(text)
	}
	return files
}

func TestFullLogFileIsRotated(t *testing.T) {
	dir := t.TempDir()
	f, stderr := newLogFile(t, dir)
	for _, line := range []string{"lost ....\n", "a\n", "b\n", "longer than the limit\n", "c\n"} {
		fmt.Fprint(f, line)
	}
	fmt.Fprint(stderr, "panic\n")
	want := map[string]string{"log": "c\npanic\n", "log.1": "longer than the limit\n", "log.2": "a\nb\n"}
	if got := filesIn(t, dir); !maps.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestRemovedLogFileIsRecreated(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "logs")
	kit.Must(t, os.Mkdir(dir, 0o755))
	f, _ := newLogFile(t, dir)
	kit.Must(t, os.RemoveAll(dir))
	fmt.Fprint(f, "a\n")
	if got := filesIn(t, dir); got["log"] != "a\n" {
		t.Errorf("got %q", got)
	}
}

func TestFailedRotationLosesNoLine(t *testing.T) {
	dir := t.TempDir()
	f, _ := newLogFile(t, dir)
	f.OldFiles = 1
	kit.Must(t, os.MkdirAll(filepath.Join(dir, "log.1", "in the way"), 0o755))
	failures := 0
	f.failed = func(error) { failures++ }
	for range 5 {
		fmt.Fprint(f, "12345678\n")
	}
	if got := filesIn(t, dir)["log"]; got != strings.Repeat("12345678\n", 5) || failures != 1 {
		t.Errorf("%d reports, and the log has %q", failures, got)
	}

	kit.Must(t, os.RemoveAll(filepath.Join(dir, "log.1")))
	f.retryAt = time.Now().Add(-time.Second)
	over := false
	f.failed = func(err error) { over = err == nil }
	fmt.Fprint(f, "new\n")
	if got := filesIn(t, dir)["log"]; got != "new\n" || !over {
		t.Errorf("the end of the failure was reported: %v; the log has %q", over, got)
	}
}

func TestKafkasNameLeadsToTheNewestLog(t *testing.T) {
	dir := t.TempDir()
	link := filepath.Join(dir, "kafkaServer.out")
	kit.Must(t, os.WriteFile(link, []byte("of an older version"), 0o644))
	for _, node := range []string{"1", "2"} {
		kit.Must(t, linkNewest(dir, LogName{"kafkaServer", node}))
	}
	kept, _ := filepath.Glob(link + ".until-*")
	if target, _ := os.Readlink(link); target != "kafkaServer-2.out" || len(kept) != 1 || len(filesIn(t, dir)) != 2 {
		t.Errorf("the link leads to %q; files: %q", target, filesIn(t, dir))
	}

	kit.Must(t, os.Remove(link))
	kit.Must(t, os.Symlink("elsewhere", link))
	err := linkNewest(dir, LogName{"kafkaServer", "1"})
	if target, _ := os.Readlink(link); err == nil || target != "elsewhere" {
		t.Errorf("the operator's link leads to %q (%v)", target, err)
	}
}
