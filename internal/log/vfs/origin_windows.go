package vfs

import (
	"io/fs"
	"os"
	"syscall"
)

func osOrigin(name string, _ fs.FileInfo) (Origin, error) {
	f, err := openFile(name, os.O_RDONLY, 0)
	if err != nil {
		return Origin{}, err
	}
	defer f.Close()
	var info syscall.ByHandleFileInformation
	if err := syscall.GetFileInformationByHandle(syscall.Handle(f.Fd()), &info); err != nil {
		return Origin{}, pathError("stat", name, err)
	}
	return Origin{Inode: uint64(info.FileIndexHigh)<<32 | uint64(info.FileIndexLow)}, nil
}
