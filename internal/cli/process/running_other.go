//go:build !linux && !windows

package process

import (
	"errors"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
)

// List lists the processes of this machine by running ps. An argument that contains spaces is
// split, unless addDetails can correct it.
func List() ([]Running, error) {
	text, err := exec.Command("ps", "ax", "-o", "pid=,command=").Output()
	if err != nil {
		return nil, err
	}
	var all []Running
	for line := range strings.Lines(string(text)) {
		f := strings.Fields(line)
		if len(f) < 2 {
			continue
		}
		if pid, err := strconv.Atoi(f[0]); err == nil {
			p := Running{Pid: pid, Args: f[1:]}
			p.addDetails()
			all = append(all, p)
		}
	}
	return all, nil
}

// hasEnded reports whether a process has exited or is a zombie.
func hasEnded(pid int) bool {
	// Ignore the error. ps fails if the process is gone, and signal 0 detects that case.
	state, _ := exec.Command("ps", "-o", "stat=", "-p", strconv.Itoa(pid)).Output()
	return strings.Contains(string(state), "Z") || errors.Is(syscall.Kill(pid, 0), syscall.ESRCH)
}
