package vfs

import (
	"time"

	"golang.org/x/sys/unix"
)

// bornNs returns the creation time of a file. It returns 0 on old kernels, in containers that
// forbid statx, and on file systems that do not store that time.
func bornNs(name string) int64 {
	var st unix.Statx_t
	err := unix.Statx(unix.AT_FDCWD, name, 0, unix.STATX_BTIME, &st)
	if err != nil || st.Mask&unix.STATX_BTIME == 0 {
		return 0
	}
	return time.Unix(st.Btime.Sec, int64(st.Btime.Nsec)).UnixNano()
}
