//go:build !windows

package process

import (
	"os/exec"
	"syscall"
)

// ownGroup starts cmd in a new process group. Ctrl-C then reaches only the parent, which stops its
// children itself.
func ownGroup(cmd *exec.Cmd) { cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} }
