//go:build !windows

package runclass

import "syscall"

// detached returns the attributes that let a process outlive its terminal.
func detached() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setsid: true} }
