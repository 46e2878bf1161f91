package namespace

import (
	"fmt"
	"sync"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// syncCalls are the system calls that make data durable. Java syncs its indexes with msync.
var syncCalls = []uint32{unix.SYS_FSYNC, unix.SYS_FDATASYNC, unix.SYS_MSYNC, unix.SYS_SYNCFS, unix.SYS_SYNC}

// intercept makes the kernel hold each sync of the calling thread and of its future children, until
// this process lets the sync go on (seccomp_unotify(2)). That works alike for programs in Go and in
// Java, and slows down no other system call.
func (d *slowDisk) intercept() error {
	filter := []unix.SockFilter{{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}} // loads the number of the call
	for i, call := range syncCalls {
		filter = append(filter, unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: call, Jt: uint8(len(syncCalls) - i)})
	}
	filter = append(filter,
		unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
		unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_USER_NOTIF})
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	// Without the second flag, a signal would restart a held sync, which would then count twice.
	const flags = unix.SECCOMP_FILTER_FLAG_NEW_LISTENER | unix.SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV
	listener, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, flags, uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		return fmt.Errorf("intercept syncs, which needs Linux 5.19: %w", errno)
	}
	go d.serve(listener)
	return nil
}

// heldCall is the kernel's struct seccomp_notif.
type heldCall struct {
	id uint64
	_  [72]byte
}

// verdict is the kernel's struct seccomp_notif_resp.
type verdict struct {
	id    uint64
	_     [12]byte
	flags uint32
}

// serve lets each held sync go on after the delay. It returns when no thread has the filter.
func (d *slowDisk) serve(listener uintptr) {
	var held sync.WaitGroup
	defer unix.Close(int(listener))
	defer held.Wait()
	for {
		polled := []unix.PollFd{{Fd: int32(listener), Events: unix.POLLIN}}
		if _, err := unix.Poll(polled, -1); err == unix.EINTR {
			continue
		} else if err != nil || polled[0].Revents&unix.POLLHUP != 0 {
			return
		}
		var call heldCall
		_, _, errno := unix.Syscall(unix.SYS_IOCTL, listener, unix.SECCOMP_IOCTL_NOTIF_RECV, uintptr(unsafe.Pointer(&call)))
		if errno != 0 {
			continue // a signal has interrupted the caller or this thread
		}
		d.syncs.Add(1)
		held.Go(func() {
			time.Sleep(time.Duration(d.delay.Load()))
			goOn := verdict{id: call.id, flags: unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE}
			// Any other error means that the caller has been killed.
			for errno := unix.EINTR; errno == unix.EINTR; {
				_, _, errno = unix.Syscall(unix.SYS_IOCTL, listener, unix.SECCOMP_IOCTL_NOTIF_SEND, uintptr(unsafe.Pointer(&goOn)))
			}
		})
	}
}
