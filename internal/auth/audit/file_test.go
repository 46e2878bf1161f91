package audit

import (
	"bytes"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"gregor/test/kit"
)

// fileIn opens audit.log in a directory. The file is rotated after two one-letter lines, and two
// old files are kept.
func fileIn(t *testing.T, dir string) (*file, *kit.Buffer) {
	out := new(kit.Buffer)
	f, err := openFile(Settings{File: filepath.Join(dir, "audit.log"), MaxFileBytes: 4, OldFiles: 2},
		slog.New(slog.NewTextHandler(out, nil)))
	kit.Must(t, err)
	t.Cleanup(func() { _ = f.Close() })
	return f, out
}

func writeAll(t *testing.T, f *file, words string) {
	t.Helper()
	for lines := bytes.Fields([]byte(words)); len(lines) > 0; {
		n, err := f.Write(t.Context(), lines, false)
		kit.Must(t, err)
		lines = lines[n:]
	}
}

func wantFiles(t *testing.T, dir string, want map[string]string) {
	t.Helper()
	entries, err := os.ReadDir(dir)
	kit.Must(t, err)
	got := map[string]string{}
	for _, e := range entries {
		text, _ := os.ReadFile(filepath.Join(dir, e.Name()))
		got[e.Name()] = string(text)
	}
	if !maps.Equal(got, want) {
		t.Errorf("the files are %q, want %q", got, want)
	}
}

func TestRotationKeepsTheNewestFiles(t *testing.T) {
	dir := t.TempDir()
	f, _ := fileIn(t, dir)
	writeAll(t, f, "a b c d longer f")
	wantFiles(t, dir, map[string]string{"audit.log": "f\n", "audit.log.1": "longer\n", "audit.log.2": "c\nd\n"})
	info, err := os.Stat(f.settings.File)
	kit.Must(t, err)
	if runtime.GOOS != "windows" && info.Mode().Perm() != 0o600 {
		t.Errorf("the mode is %v", info.Mode())
	}
}

func TestFailedRotationLosesNothing(t *testing.T) {
	dir := t.TempDir()
	kit.Must(t, os.WriteFile(filepath.Join(dir, "audit.log.1"), []byte("old\n"), 0o600))
	kit.Must(t, os.MkdirAll(filepath.Join(dir, "audit.log.2", "in the way"), 0o700))
	f, out := fileIn(t, dir)
	writeAll(t, f, "a b c d")
	wantFiles(t, dir, map[string]string{"audit.log": "a\nb\nc\nd\n", "audit.log.1": "old\n", "audit.log.2": ""})
	if n := strings.Count(out.String(), "cannot rotate"); n != 1 {
		t.Errorf("%d warnings, want one", n)
	}
}

func TestFileFollowsLogrotate(t *testing.T) {
	dir := t.TempDir()
	f, _ := fileIn(t, dir)
	writeAll(t, f, "a")
	if runtime.GOOS == "windows" { // nobody can rename an open file
		kit.Must(t, f.Close())
	}
	kit.Must(t, os.Rename(f.settings.File, f.settings.File+"-old"))
	writeAll(t, f, "b c")
	kit.Must(t, os.Truncate(f.settings.File, 0)) // like logrotate's copytruncate
	writeAll(t, f, "d")
	wantFiles(t, dir, map[string]string{"audit.log": "d\n", "audit.log-old": "a\n"})
}

func TestTornLineOfACrashSpoilsNoOther(t *testing.T) {
	dir := t.TempDir()
	kit.Must(t, os.WriteFile(filepath.Join(dir, "audit.log"), []byte("{"), 0o600))
	f, _ := fileIn(t, dir)
	writeAll(t, f, "a")
	wantFiles(t, dir, map[string]string{"audit.log": "{\na\n"})
}

// fullDisk is a writer that fails after a limited number of bytes.
type fullDisk struct {
	bytes.Buffer
	room int
}

func (d *fullDisk) Write(b []byte) (int, error) {
	n, _ := d.Buffer.Write(b[:min(len(b), d.room)])
	d.room -= n
	if n < len(b) {
		return n, syscall.ENOSPC
	}
	return n, nil
}

// The disk fills up in the middle of a write, at each possible byte. After a retry, each event must
// be on its own line.
func TestFullDiskNeverJoinsTwoEvents(t *testing.T) {
	for room := range 8 {
		f, disk, lines := new(file), &fullDisk{room: room}, bytes.Fields([]byte("one two"))
		n, _, err := f.appendTo(disk, lines)
		if n != room/4 || err == nil {
			t.Fatalf("with room for %d bytes %d lines are written, with the error %v", room, n, err)
		}
		disk.room = 100
		_, _, err = f.appendTo(disk, lines[n:])
		if text := "\n" + disk.String(); err != nil || !strings.Contains(text, "\none\n") || !strings.HasSuffix(text, "\ntwo\n") {
			t.Errorf("with room for %d bytes at first, the file has %q, with the error %v", room, text[1:], err)
		}
	}
}
