package server

import (
	"os"
	"sync"
	"syscall"
	"time"
)

// poller watches the sockets of all suspended readers with one epoll instance. Its goroutine waits
// for that instance in Go's network poller, so it occupies no thread. The zero value is ready for
// use.
//
// A reader is resumed exactly once, by the goroutine that removes it from p.suspended. No event is
// missed:
//   - The registration is level-triggered, so it reports bytes that arrived between the reader's
//     last read and the call of add.
//   - Conn.close cancels the connection's context before it calls remove. So either add sees the
//     cancellation and fails, or remove finds the connection.
//
// A socket is closed only after remove, so a descriptor in p.suspended never belongs to another
// file. A late event may name a descriptor that a newer connection has reused. That is harmless:
// the new reader finds no bytes, and is suspended again.
type poller struct {
	wg sync.WaitGroup

	mu          sync.Mutex
	epoll       *os.File // nil until the first add
	epollFD     int
	suspended   map[int32]*Conn // by descriptor
	descriptors map[*Conn]int32 // the inverse of suspended
}

// add registers c's socket with epoll, so that c's reader is resumed when data arrives. It reports
// whether it succeeded.
func (p *poller) add(c *Conn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if c.ctx.Err() != nil || p.open() != nil {
		return false
	}
	fd := int32(c.socket.fd)
	event := syscall.EpollEvent{Events: syscall.EPOLLIN, Fd: fd}
	if syscall.EpollCtl(p.epollFD, syscall.EPOLL_CTL_ADD, int(fd), &event) != nil {
		return false
	}
	p.suspended[fd] = c
	p.descriptors[c] = fd
	return true
}

// remove stops watching c, and reports whether its reader was suspended. If so, the caller must
// resume the reader.
func (p *poller) remove(c *Conn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	fd, ok := p.descriptors[c]
	if ok {
		delete(p.descriptors, c)
		delete(p.suspended, fd)
		_ = syscall.EpollCtl(p.epollFD, syscall.EPOLL_CTL_DEL, int(fd), nil)
	}
	return ok
}

// find returns the suspended connection whose file descriptor is fd, or nil.
func (p *poller) find(fd int32) *Conn {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.suspended[fd]
}

// open starts the poller, unless it is already running. The caller holds p.mu.
func (p *poller) open() error {
	if p.epoll != nil {
		return nil
	}
	fd, err := syscall.EpollCreate1(syscall.EPOLL_CLOEXEC)
	if err != nil {
		return err
	}
	_ = syscall.SetNonblock(fd, true) // makes os.NewFile register the file with Go's network poller
	epoll := os.NewFile(uintptr(fd), "epoll")
	raw, err := epoll.SyscallConn()
	if err == nil {
		err = epoll.SetReadDeadline(time.Time{}) // fails if the file is not in Go's network poller
	}
	if err != nil {
		_ = epoll.Close()
		return err
	}
	p.epoll = epoll
	p.epollFD = fd
	p.suspended = make(map[int32]*Conn)
	p.descriptors = make(map[*Conn]int32)
	p.wg.Go(func() { _ = raw.Read(p.resumeReadable) }) // returns when the file is closed
	return nil
}

// resumeReadable resumes the readers of all readable sockets. It returns false, so that Go calls it
// again at the next event.
func (p *poller) resumeReadable(epollFD uintptr) (done bool) {
	var events [64]syscall.EpollEvent
	for {
		n, err := syscall.EpollWait(int(epollFD), events[:], 0)
		if err == syscall.EINTR {
			continue
		}
		for i := range n {
			if c := p.find(events[i].Fd); p.remove(c) {
				c.resume()
			}
		}
		if n < len(events) {
			return false
		}
	}
}

// close stops the poller. All readers must have ended.
func (p *poller) close() {
	if p.epoll != nil {
		_ = p.epoll.Close()
	}
	p.wg.Wait()
}
