package runclass

import (
	"syscall"

	"golang.org/x/sys/windows"
)

// detached returns the attributes that let a process outlive its console.
func detached() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{CreationFlags: windows.DETACHED_PROCESS}
}
