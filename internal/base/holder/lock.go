package holder

import "os"

// OfLock describes the process that holds a lock. pid is the id that it wrote into the lock file,
// or 0.
func OfLock(pid int) string {
	switch {
	case pid == os.Getpid():
		return "this process"
	case pid > 0:
		return Process{PID: pid, Command: CommandOf(pid)}.String()
	}
	return "another process"
}
