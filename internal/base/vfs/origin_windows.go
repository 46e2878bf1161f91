package vfs

import (
	"io/fs"
	"os"
	"syscall"
)

func osOrigin(name string, stat fs.FileInfo) (Origin, error) {
	open := openFile
	if stat.IsDir() {
		open = os.OpenFile
	}
	f, err := open(name, os.O_RDONLY, 0)
	if err != nil {
		return Origin{}, err
	}
	defer f.Close()
	var info syscall.ByHandleFileInformation
	if err := syscall.GetFileInformationByHandle(syscall.Handle(f.Fd()), &info); err != nil {
		return Origin{}, &fs.PathError{Op: "stat", Path: name, Err: err}
	}
	return Origin{Inode: uint64(info.FileIndexHigh)<<32 | uint64(info.FileIndexLow), Device: uint64(info.VolumeSerialNumber)}, nil
}
