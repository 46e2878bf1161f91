//go:build !windows

package harness

import "syscall"

// pause suspends processes, so that idle servers take no processor time from the server being
// measured.
func pause(pids []int) {
	for _, pid := range pids {
		_ = syscall.Kill(pid, syscall.SIGSTOP)
	}
}

func resume(pids []int) {
	for _, pid := range pids {
		_ = syscall.Kill(pid, syscall.SIGCONT)
	}
}
