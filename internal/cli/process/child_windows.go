package process

import (
	"os/exec"
	"syscall"
)

// ownGroup starts cmd in a new process group. Ctrl-C then reaches only the parent, which stops its
// children itself.
func ownGroup(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{CreationFlags: syscall.CREATE_NEW_PROCESS_GROUP}
}
