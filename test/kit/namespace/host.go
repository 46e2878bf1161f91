package namespace

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"sync/atomic"
	"syscall"
)

// Host is a machine of a [Network].
//
// A host is one thread of this process, which has a network namespace and a filter for system calls
// of its own. The processes that the thread starts inherit both, so they need no wrapper.
type Host struct {
	Addr string // the IP address

	thread int         // the kernel's id of the thread
	jobs   chan func() // the thread runs these
	disk   slowDisk
}

// slowDisk delays and counts the syncs of a host.
type slowDisk struct {
	delay atomic.Int64 // in nanoseconds
	syncs atomic.Int64
}

func newHost(addr string) (*Host, error) {
	h := &Host{Addr: addr, jobs: make(chan func())}
	go func() {
		runtime.LockOSThread() // never unlocked, so the thread ends with the goroutine
		for job := range h.jobs {
			job()
		}
	}()
	err := h.do(func() (err error) {
		if h.thread, err = enterNewNetwork(); err != nil {
			return fmt.Errorf("create a network namespace, which needs Linux and root: %w", err)
		}
		return ip("link set lo up")
	})
	if err != nil {
		h.close()
		return nil, err
	}
	return h, nil
}

// do runs a job on the host's thread.
func (h *Host) do(job func() error) error {
	done := make(chan error)
	h.jobs <- func() { done <- job() }
	return <-done
}

func (h *Host) close() { close(h.jobs) }

// Start starts a command on the host. The process is killed at the latest when this process ends.
func (h *Host) Start(cmd *exec.Cmd) error {
	killWithThread(cmd)
	return h.do(cmd.Start)
}

// Syncs returns how many syncs the processes on the host have begun.
func (h *Host) Syncs() int64 { return h.disk.syncs.Load() }

// Dial connects from this host to an IP address and port. It suits kgo.Dialer.
func (h *Host) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	return dialFrom(ctx, fmt.Sprintf("/proc/self/task/%d/ns/net", h.thread), network, address)
}

// Listen listens on a free TCP port of the host.
func (h *Host) Listen() (l net.Listener, err error) {
	err = h.do(func() (err error) {
		l, err = net.Listen("tcp", h.Addr+":0")
		return err
	})
	return l, err
}

// dialFrom connects from the network namespace that a file in /proc names.
func dialFrom(ctx context.Context, namespace, network, address string) (conn net.Conn, err error) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		// The thread stays locked, so no other goroutine ever runs in the namespace. For a single
		// numeric address, the dialer creates the socket on the calling thread.
		runtime.LockOSThread()
		if err = enterNetwork(namespace); err == nil {
			conn, err = new(net.Dialer).DialContext(ctx, network, address)
		}
	}()
	<-done
	return conn, err
}

// forwardSignals passes SIGINT and SIGTERM on to a process, until stop is called.
func forwardSignals(to *os.Process) (stop func()) {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	go func() {
		for s := range signals {
			_ = to.Signal(s) // the process may have ended
		}
	}()
	return func() {
		signal.Stop(signals)
		close(signals)
	}
}
