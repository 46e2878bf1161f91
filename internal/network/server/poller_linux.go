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
// A reader is resumed exactly once, by the goroutine that clears pollState.isSuspended. No event is
// missed:
//   - The registration is level-triggered, so it reports bytes that arrived between the reader's
//     last read and the call of add.
//   - Conn.close cancels the connection's context before it calls forget. So either add sees the
//     cancellation and fails, or forget finds the connection suspended.
//
// A socket is closed only after forget, so a descriptor in p.conns never belongs to another file. A
// late event may name a descriptor that a newer connection has reused. That is harmless: the new
// reader finds no bytes, and is suspended again.
type poller struct {
	wg sync.WaitGroup

	mu      sync.Mutex
	epoll   *os.File // nil until the first add
	epollFD int      // does not change once it is set
	// conns has the open connections that have ever been suspended, by descriptor.
	conns map[int]*Conn
}

// pollState is the poller's state for one connection. Its mutex is held during the system calls for
// that socket, so that they hold up no other connection. Take it before poller.mu.
type pollState struct {
	mu          sync.Mutex
	isKnown     bool // the connection is in poller.conns
	fd          int
	isSuspended bool
}

// add registers c's socket with epoll, so that c's reader is resumed when data arrives. It reports
// whether it succeeded.
func (p *poller) add(c *Conn) bool {
	state := &c.polled
	state.mu.Lock()
	defer state.mu.Unlock()
	if c.ctx.Err() != nil {
		return false
	}
	if !state.isKnown {
		state.fd = int(c.socket.fd)
		if p.remember(state.fd, c) != nil {
			return false
		}
		state.isKnown = true
	}
	event := syscall.EpollEvent{Events: syscall.EPOLLIN, Fd: int32(state.fd)}
	state.isSuspended = syscall.EpollCtl(p.epollFD, syscall.EPOLL_CTL_ADD, state.fd, &event) == nil
	return state.isSuspended
}

// remove stops watching c, and reports whether its reader was suspended. If so, the caller must
// resume the reader.
func (p *poller) remove(c *Conn) bool {
	state := &c.polled
	state.mu.Lock()
	defer state.mu.Unlock()
	if !state.isSuspended {
		return false
	}
	state.isSuspended = false
	_ = syscall.EpollCtl(p.epollFD, syscall.EPOLL_CTL_DEL, state.fd, nil)
	return true
}

// forget is remove for a connection whose context is canceled, and whose socket is still open.
func (p *poller) forget(c *Conn) bool {
	wasSuspended := p.remove(c)
	// After remove, add no longer changes the state, because it sees the cancellation.
	if c.polled.isKnown {
		p.mu.Lock()
		defer p.mu.Unlock()
		delete(p.conns, c.polled.fd)
	}
	return wasSuspended
}

func (p *poller) remember(fd int, c *Conn) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.open(); err != nil {
		return err
	}
	p.conns[fd] = c
	return nil
}

// find returns the connection whose file descriptor is fd, or nil.
func (p *poller) find(fd int) *Conn {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.conns[fd]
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
	p.conns = make(map[int]*Conn)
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
			if c := p.find(int(events[i].Fd)); c != nil && p.remove(c) {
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
