package harness

import (
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// preferHugePages asks the kernel to back b with huge pages. These come from the same large blocks
// of free memory that the page cache uses. If there are none, the kernel uses normal pages.
func preferHugePages(b []byte) { _ = unix.Madvise(b, unix.MADV_HUGEPAGE) }

// CPU returns the processor time that a process has used, or 0 if it is unavailable. It reads the
// process's CPU clock, because the ticks in /proc are too coarse for an idle server.
func CPU(pid int) time.Duration {
	clock := int32(^pid<<3 | 2) // as clock_getcpuclockid(3) makes it
	var used unix.Timespec
	if err := unix.ClockGettime(clock, &used); err != nil {
		return 0
	}
	return time.Duration(used.Nano())
}

// dropCleanPages takes a file out of the page cache, as far as it is synced.
func dropCleanPages(f *os.File) error { return unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED) }
