package namespace

import (
	"os"
	"os/exec"
	"syscall"

	"golang.org/x/sys/unix"
)

// enterNewNetwork moves the calling thread to a new network namespace, and returns the thread's id.
func enterNewNetwork() (thread int, err error) { return unix.Gettid(), unix.Unshare(unix.CLONE_NEWNET) }

// enterNetwork moves the calling thread to the network namespace that a file in /proc names.
func enterNetwork(path string) error {
	target, err := os.Open(path)
	if err != nil {
		return err
	}
	defer target.Close()
	return unix.Setns(int(target.Fd()), unix.CLONE_NEWNET)
}

// killWithThread makes the kernel kill a command when the thread that starts the command ends.
func killWithThread(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
}
