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
	Pid     int
	Args    []string
	Dir     string // its working directory; "" if it is not known
	Program string // the file that it runs; "" if it is not known
	Denied  bool   // on Windows: it is a server that this user may not look at, so only Pid is known
}

// Path makes a path that the process was given absolute. It returns "" if that needs a working directory that is not known.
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

// Runs tells whether a process runs the program. Where the system does not say which file a process runs, its command line
// does, if it has a whole path.
func (p *Running) Runs(program string) bool {
	file := cmp.Or(p.Program, p.Args[0])
	if target, err := filepath.EvalSymlinks(file); err == nil && p.Program == "" { // started by a link with the name of a script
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
