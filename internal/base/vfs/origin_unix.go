//go:build unix

package vfs

import (
	"errors"
	"io/fs"
	"syscall"
)

func osOrigin(name string, info fs.FileInfo) (Origin, error) {
	st, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return Origin{}, &fs.PathError{Op: "stat", Path: name, Err: errors.ErrUnsupported}
	}
	return Origin{Inode: st.Ino, BornNs: bornNs(name), Device: uint64(st.Dev)}, nil
}
