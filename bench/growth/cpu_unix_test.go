//go:build unix

package growth

import (
	"syscall"
	"time"
)

// cpuTime returns the CPU time used by this process. It has a higher resolution than kit.CPU.
func cpuTime() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // it fails only for wrong arguments
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
