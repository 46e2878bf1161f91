package page

import "syscall"

// ownGroup makes a command the leader of a process group, as a terminal's shell does. It is killed
// if the test program dies.
func ownGroup() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}

func signalGroup(leader int, signal syscall.Signal) {
	_ = syscall.Kill(-leader, signal) // the group may have ended already
}
