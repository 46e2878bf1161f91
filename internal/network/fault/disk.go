package fault

import (
	"io/fs"
	"path/filepath"
	"strings"

	"gregor/internal/base/vfs"
)

// Disk wraps the file system of a node. After Kill, every operation that would modify a file fails,
// so the files stay as a killed process would leave them.
func (p *Process) Disk(below vfs.FS) vfs.FS {
	return &vfs.Fault{FS: fillable{below, p.machine}, Hook: func(op vfs.Op, _ string) error {
		if op.Changes() && p.Killed() {
			return errKilled
		}
		return nil
	}}
}

// fillable is a file system that simulates a full disk while Machine.DiskFull is set. It leaves
// only the space that a broker reserves for its internal writes. It also fails appends to the
// segments of user topics, because the broker checks the free space only periodically.
type fillable struct {
	vfs.FS
	machine *Machine
}

func (d fillable) FreeBytes(name string) (free, total int64, err error) {
	free, total, err = d.FS.FreeBytes(name)
	if d.machine.DiskFull.Load() {
		// Leave 1 MiB, because with less the broker would also refuse offset commits.
		free = min(free, 1<<20)
	}
	return free, total, err
}

func (d fillable) OpenWrite(name string) (vfs.File, error) { return d.wrap(d.FS.OpenWrite(name)) }
func (d fillable) Reopen(name string) (vfs.File, error)    { return d.wrap(d.FS.Reopen(name)) }
func (d fillable) Create(name string) (vfs.File, error)    { return d.wrap(d.FS.Create(name)) }

func (d fillable) wrap(f vfs.File, err error) (vfs.File, error) {
	if err != nil || filepath.Ext(f.Name()) != ".log" || strings.HasPrefix(filepath.Base(filepath.Dir(f.Name())), "__") {
		return f, err
	}
	return segment{f, d.machine}, nil
}

type segment struct {
	vfs.File
	machine *Machine
}

func (s segment) WriteAt(b []byte, at int64) (int, error) {
	if s.machine.DiskFull.Load() {
		if size, err := s.Size(); err == nil && at+int64(len(b)) > size {
			return 0, &fs.PathError{Op: "write", Path: s.Name(), Err: vfs.ErrNoSpace}
		}
	}
	return s.File.WriteAt(b, at)
}
