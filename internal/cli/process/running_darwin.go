package process

import (
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// addDetails fills in the working directory, the executable and the exact arguments, which ps does
// not show. Unless the caller is root, the kernel reveals them only for the user's own processes.
func (p *Running) addDetails() {
	p.Dir = workingDir(p.Pid)
	if data, err := unix.SysctlRaw("kern.procargs2", p.Pid); err == nil {
		p.readProcArgs(data)
	}
}

// workingDir returns the working directory of a process, or "" on failure. It makes the raw system
// call, because proc_pidinfo would need cgo.
func workingDir(pid int) string {
	// These constants and the struct below come from sys/proc_info.h.
	const callPidInfo, vnodePathInfo = 2, 9
	var dirs struct {
		current, _ struct {
			_    [152]byte // vnode_info
			path [unix.PathMax]byte
		}
	}
	_, _, errno := syscall.Syscall6(syscall.SYS_PROC_INFO, callPidInfo, uintptr(pid),
		vnodePathInfo, 0, uintptr(unsafe.Pointer(&dirs)), unsafe.Sizeof(dirs))
	if errno != 0 {
		return ""
	}
	return unix.ByteSliceToString(dirs.current.path[:])
}
