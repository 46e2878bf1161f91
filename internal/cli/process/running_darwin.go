package process

import (
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// addDetails asks the kernel for what ps does not show. The kernel answers only about this user's processes, or to root.
func (p *Running) addDetails() {
	p.Dir = workingDir(p.Pid)
	if data, err := unix.SysctlRaw("kern.procargs2", p.Pid); err == nil {
		p.readProcArgs(data)
	}
}

// workingDir makes the system call behind proc_pidinfo, which itself would need cgo. It returns "" if that fails.
func workingDir(pid int) string {
	const callPidInfo, vnodePathInfo = 2, 9 // from sys/proc_info.h, as is the struct
	var dirs struct {
		current, _ struct {
			_    [152]byte // vnode_info
			path [unix.PathMax]byte
		}
	}
	_, _, errno := syscall.Syscall6(syscall.SYS_PROC_INFO, callPidInfo, uintptr(pid), vnodePathInfo, 0, uintptr(unsafe.Pointer(&dirs)), unsafe.Sizeof(dirs))
	if errno != 0 {
		return ""
	}
	return unix.ByteSliceToString(dirs.current.path[:])
}
