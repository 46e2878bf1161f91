package vfs

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// Without returns a file system on which every operation in dirs fails with EIO, without touching
// their disks.
func Without(fsys FS, dirs []string) FS {
	if len(dirs) == 0 {
		return fsys
	}
	return &without{fsys, dirs}
}

type without struct {
	FS
	dirs []string
}

func (w *without) check(name string) error {
	const separator = string(filepath.Separator)
	if slices.ContainsFunc(w.dirs, func(dir string) bool {
		return strings.HasPrefix(filepath.Clean(name)+separator, filepath.Clean(dir)+separator)
	}) {
		return &fs.PathError{Op: "no answer from the disk of", Path: name, Err: syscall.EIO}
	}
	return nil
}

func (w *without) do(name string, op func(string) error) error {
	if err := w.check(name); err != nil {
		return err
	}
	return op(name)
}

func get[T any](w *without, name string, op func(string) (T, error)) (result T, err error) {
	if err := w.check(name); err != nil {
		return result, err
	}
	return op(name)
}

func (w *without) Open(name string) (File, error)             { return get(w, name, w.FS.Open) }
func (w *without) OpenWrite(name string) (File, error)        { return get(w, name, w.FS.OpenWrite) }
func (w *without) Reopen(name string) (File, error)           { return get(w, name, w.FS.Reopen) }
func (w *without) Create(name string) (File, error)           { return get(w, name, w.FS.Create) }
func (w *without) ReadDir(name string) ([]fs.DirEntry, error) { return get(w, name, w.FS.ReadDir) }
func (w *without) Stat(name string) (fs.FileInfo, error)      { return get(w, name, w.FS.Stat) }
func (w *without) Lock(name string) (Lock, error)             { return get(w, name, w.FS.Lock) }

func (w *without) Remove(name string) error    { return w.do(name, w.FS.Remove) }
func (w *without) RemoveAll(name string) error { return w.do(name, w.FS.RemoveAll) }
func (w *without) MkdirAll(name string) error  { return w.do(name, w.FS.MkdirAll) }
func (w *without) SyncDir(name string) error   { return w.do(name, w.FS.SyncDir) }

func (w *without) Rename(oldName, newName string) error {
	if err := errors.Join(w.check(oldName), w.check(newName)); err != nil {
		return err
	}
	return w.FS.Rename(oldName, newName)
}

func (w *without) FreeBytes(name string) (free, total int64, err error) {
	if err := w.check(name); err != nil {
		return 0, 0, err
	}
	return w.FS.FreeBytes(name)
}

func (w *without) ReadSmall(name string) ([]byte, error) {
	return get(w, name, func(name string) ([]byte, error) { return ReadSmall(w.FS, name) })
}

func (w *without) RemoveInPieces(name string) error { return w.do(name, InPieces(w.FS).RemoveInPieces) }

func (w *without) SyncPiece(name string, position int64) error {
	return w.do(name, func(name string) error { return InPieces(w.FS).SyncPiece(name, position) })
}

func (w *without) OpenDisk(name string) (Disk, error) {
	opener, ok := w.FS.(interface{ OpenDisk(string) (Disk, error) })
	if !ok {
		return nil, errors.ErrUnsupported
	}
	return get(w, name, opener.OpenDisk)
}
