package load

import (
	"context"
	"fmt"
	"io"
	"os"
	"runtime"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// loop generates a whole load on one thread. It waits for all connections with epoll, receives a
// connection's pending replies with one read, and sends the requests that these make room for with
// one write. It never wakes another goroutine.
type loop struct {
	ep           int
	start        time.Time // all other times are nanoseconds since start
	measure, end int64     // requests that are due in [measure, end) are measured
	streams      []*stream
	producers    []*producer
	every        int64      // the interval between requests; 0 sends as replies arrive
	spin         bool       // busy-poll instead of sleeping until the measurement ends
	next         int64      // number of the request that is due next
	open         int        // the number of connections with a fixed amount of work left
	counted      bool       // some connections have a fixed amount of work
	undelivered  func() int // batches that were acknowledged and have not come to their reader
	buf          []byte
}

// grace is how long the loop waits for outstanding replies after the measurement has ended.
const grace = int64(20 * time.Second)

func newLoop(s schedule) (*loop, error) {
	ep, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("epoll_create1: %w", err)
	}
	return &loop{ep: ep, measure: int64(s.warmup), end: int64(s.warmup + s.time), buf: make([]byte, 256<<10)}, nil
}

func (l *loop) close() {
	for _, s := range l.streams {
		unix.Close(s.fd)
	}
	unix.Close(l.ep)
}

// add opens a connection with the given role, and adds it to the loop.
func (l *loop) add(ctx context.Context, dial Dialer, addr string, r role) (*stream, error) {
	if dial == nil {
		dial = DialTCP
	}
	c, err := dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	f, err := c.File() // a descriptor that Go's own poller does not watch
	if err != nil {
		return nil, err
	}
	defer f.Close()
	fd, err := unix.FcntlInt(f.Fd(), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	s := &stream{fd: fd, addr: addr, role: r}
	s.tls, _ = c.(*tlsSocket)
	if s.tls != nil {
		s.tls.moveTo(fd)
	}
	l.streams = append(l.streams, s)
	if err := unix.SetNonblock(fd, true); err != nil {
		return nil, err
	}
	event := unix.EpollEvent{
		Events: unix.EPOLLIN | unix.EPOLLOUT | unix.EPOLLRDHUP | unix.EPOLLET&0xffffffff, Fd: int32(len(l.streams) - 1),
	}
	return s, unix.EpollCtl(l.ep, unix.EPOLL_CTL_ADD, fd, &event)
}

func (l *loop) begin() { l.start = time.Now() }

func (l *loop) now() int64 { return int64(time.Since(l.start)) }

// run runs the loop until the load's time is over and all due requests are answered. Without a time
// limit, it runs until the last reader ends.
func (l *loop) run(ctx context.Context) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	// Turn off timer slack, with which the kernel delays wakeups by tens of microseconds to
	// coalesce timers.
	if err := unix.Prctl(unix.PR_SET_TIMERSLACK, 1, 0, 0, 0); err != nil {
		return fmt.Errorf("prctl PR_SET_TIMERSLACK: %w", err)
	}
	for _, s := range l.streams {
		if err := s.role.start(l, l.now()); err != nil {
			return s.failed(err)
		}
	}
	events := make([]unix.EpollEvent, 256)
	for {
		now := l.now()
		if err := l.sendDue(now); err != nil {
			return err
		}
		if over, err := l.over(now); over || err != nil {
			return err
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		n, err := wait(l.ep, events, l.sleep(now))
		if err != nil && err != unix.EINTR {
			return fmt.Errorf("epoll_pwait2: %w", err)
		}
		for _, e := range events[:max(n, 0)] {
			s := l.streams[e.Fd]
			if err := l.drain(s); err != nil {
				return s.failed(err)
			}
		}
	}
}

func (s *stream) failed(err error) error { return fmt.Errorf("%s: %w", s.addr, err) }

// sleep returns how long the loop may sleep if no reply arrives.
func (l *loop) sleep(now int64) int64 {
	const most = int64(50 * time.Millisecond) // wake up this often to check for cancellation
	if l.end > now {
		if l.spin {
			return 0
		}
		most := min(most, l.end-now)
		if l.every > 0 {
			return max(0, min(most, l.next*l.every-now))
		}
		return most
	}
	return most
}

// sendDue sends the requests whose scheduled time has come, round-robin over the connections.
func (l *loop) sendDue(now int64) error {
	if l.every == 0 {
		return nil
	}
	for due := l.next * l.every; due <= now && due < l.end; due = l.next * l.every {
		p := l.producers[l.next%int64(len(l.producers))]
		l.next++
		p.send(due)
		if err := p.stream.push(); err != nil {
			return p.stream.failed(err)
		}
	}
	return nil
}

func (l *loop) over(now int64) (bool, error) {
	switch {
	case l.counted && l.open == 0:
		return true, nil
	case l.end == 0 || now < l.end:
		return false, nil
	case l.every == 0:
		return true, nil
	}
	waiting := l.undelivered()
	for _, p := range l.producers {
		waiting += p.overdue()
	}
	if waiting > 0 && now > l.end+grace {
		return true, fmt.Errorf("%d requests have no reply, or were not delivered, %v after the end", waiting, time.Duration(grace))
	}
	return waiting == 0, nil
}

func wait(ep int, events []unix.EpollEvent, ns int64) (int, error) {
	ts := unix.NsecToTimespec(ns)
	n, _, errno := unix.Syscall6(unix.SYS_EPOLL_PWAIT2, uintptr(ep),
		uintptr(unsafe.Pointer(&events[0])), uintptr(len(events)), uintptr(unsafe.Pointer(&ts)), 0, 0)
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil
}

// drain reads the replies that have arrived, and sends the requests that they make room for.
func (l *loop) drain(s *stream) error {
	if s.tls != nil {
		return l.drainTLS(s)
	}
	for {
		flags := unix.MSG_DONTWAIT
		if s.discard && s.rest > 0 {
			flags |= unix.MSG_TRUNC // the kernel discards the bytes instead of copying them
		}
		want := l.buf
		if s.rest > 0 && flags&unix.MSG_TRUNC != 0 {
			want = want[:min(len(want), s.rest)]
		} else if s.discard {
			want = want[:headBytes] // copy only the header, so that the rest can be discarded
		}
		n, errno := recv(s.fd, want, flags)
		if errno == unix.EAGAIN || errno == unix.EINTR {
			break
		}
		if errno != 0 {
			return os.NewSyscallError("recvfrom", errno)
		}
		if n == 0 {
			return io.ErrUnexpectedEOF
		}
		if flags&unix.MSG_TRUNC != 0 {
			s.rest -= n
			if s.rest == 0 {
				if err := s.finished(l); err != nil {
					return err
				}
			}
			continue
		}
		if err := s.feed(l, want[:n]); err != nil {
			return err
		}
		if n < len(want) {
			break
		}
	}
	return s.push()
}

// recv reads without notifying Go's scheduler, which is safe because the call never blocks.
func recv(fd int, b []byte, flags int) (int, unix.Errno) {
	n, _, errno := unix.RawSyscall6(unix.SYS_RECVFROM, uintptr(fd), uintptr(unsafe.Pointer(&b[0])), uintptr(len(b)), uintptr(flags), 0, 0)
	return int(n), errno
}

func send(fd int, b []byte) (int, unix.Errno) {
	n, _, errno := unix.RawSyscall6(unix.SYS_SENDTO, uintptr(fd), uintptr(unsafe.Pointer(&b[0])),
		uintptr(len(b)), unix.MSG_DONTWAIT|unix.MSG_NOSIGNAL, 0, 0)
	return int(n), errno
}

// push writes queued requests until the socket buffer is full.
func (s *stream) push() error {
	if s.tls != nil {
		return s.pushTLS()
	}
	for s.left > 0 {
		b := s.block
		end := min(s.at+s.left, len(b.bytes))
		var n int
		var errno unix.Errno
		if b.file != nil {
			n, errno = b.file.send(s.fd, s.at, end-s.at)
		} else {
			n, errno = send(s.fd, b.bytes[s.at:end])
		}
		if errno == unix.EAGAIN || errno == unix.EINTR {
			return nil // epoll reports when the socket is writable again
		}
		if errno != 0 {
			return os.NewSyscallError("send", errno)
		}
		s.sent(n)
	}
	return nil
}

func (s *stream) sent(n int) {
	s.left -= n
	s.at = (s.at + n) % s.block.period
}

// sendFile is an in-memory file from which requests are sent with sendfile.
type sendFile struct{ f *os.File }

func newSendFile(b []byte) (*sendFile, error) {
	fd, err := unix.MemfdCreate("load", unix.MFD_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("memfd_create", err)
	}
	f := os.NewFile(uintptr(fd), "load")
	if _, err := f.Write(b); err != nil {
		f.Close()
		return nil, err
	}
	return &sendFile{f}, nil
}

func (s *sendFile) send(to, at, n int) (int, unix.Errno) {
	off := int64(at)
	sent, _, errno := unix.RawSyscall6(unix.SYS_SENDFILE, uintptr(to), s.f.Fd(), uintptr(unsafe.Pointer(&off)), uintptr(n), 0, 0)
	return int(sent), errno
}

func (s *sendFile) close() error { return s.f.Close() }
