package process

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"time"

	"gregor/internal/base/clock"
)

// Running is one process of this machine.
type Running struct {
	Pid  int
	Args []string
	// Dir is the working directory, or "" if unknown.
	Dir string
	// Program is the path of the executable, or "" if unknown.
	Program string
	// Denied is set on Windows for a server that this user may not inspect. Only Pid is valid in
	// that case.
	Denied bool
}

// Path resolves name against the working directory of the process. It returns "" if name is
// relative and the directory is unknown.
func (p *Running) Path(name string) string {
	if name == "" || filepath.IsAbs(name) {
		return filepath.Clean(name)
	}
	if p.Dir == "" {
		return ""
	}
	if os.IsPathSeparator(name[0]) { // on Windows, a path without its drive
		return filepath.Clean(filepath.VolumeName(p.Dir) + name)
	}
	return filepath.Join(p.Dir, name)
}

// Runs reports whether the process runs the executable program. If the system does not reveal the
// executable, Runs compares argv[0], and assumes a match if that is not an absolute path.
func (p *Running) Runs(program string) bool {
	file := cmp.Or(p.Program, p.Args[0])
	// The process may have been started through a symbolic link, such as kafka-server-start.sh.
	if target, err := filepath.EvalSymlinks(file); err == nil && p.Program == "" {
		file = target
	}
	return file == program || !filepath.IsAbs(file)
}

// AwaitEnd waits until a process has ended, so that its ports and locks are free.
func AwaitEnd(ctx context.Context, pid int) error {
	for !hasEnded(pid) {
		if !clock.Sleep(ctx, 20*time.Millisecond) {
			return ctx.Err()
		}
	}
	return nil
}
