package vfs

import (
	"time"

	"golang.org/x/sys/unix"
)

// bornNs is 0 on old kernels, in containers that forbid statx, and on file systems without that time.
func bornNs(name string) int64 {
	var st unix.Statx_t
	err := unix.Statx(unix.AT_FDCWD, name, 0, unix.STATX_BTIME, &st)
	if err != nil || st.Mask&unix.STATX_BTIME == 0 {
		return 0
	}
	return time.Unix(st.Btime.Sec, int64(st.Btime.Nsec)).UnixNano()
}
