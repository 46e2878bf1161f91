package process

import (
	"context"
	"errors"
	"os"
	"strconv"

	"golang.org/x/sys/windows"
)

// Windows has no SIGTERM, and Ctrl-C reaches only the processes of the sender's console. So a
// server is stopped by setting a named Windows event, whose name contains the server's process id.
// The event has the default permissions of the server's user, and disappears with the server.

func stopEventName(pid int) *uint16 {
	return windows.StringToUTF16Ptr(`Global\gregor-stop-` + strconv.Itoa(pid))
}

func openStopEvent(pid int) (windows.Handle, error) {
	return windows.OpenEvent(windows.EVENT_MODIFY_STATE, false, stopEventName(pid))
}

// AcceptStop returns a child of ctx that is canceled when another process calls [Signal] to stop
// this one. It also makes this process visible to [List], until the returned function is called.
func AcceptStop(ctx context.Context) (context.Context, func()) {
	event, err := windows.CreateEvent(nil, 1, 0, stopEventName(os.Getpid()))
	// If the event already exists, another user may control it. Ignore the event, so that only
	// Ctrl-C stops this server.
	if err != nil {
		return ctx, func() { _ = windows.CloseHandle(event) }
	}
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		_, _ = windows.WaitForSingleObject(event, windows.INFINITE)
		cancel()
	}()
	return ctx, func() {
		_ = windows.SetEvent(event)
		<-done
		_ = windows.CloseHandle(event)
	}
}

// Signal kills a server if the signal is [os.Kill], and otherwise asks it to stop cleanly. It is no
// error if the server has ended.
func Signal(pid int, signal os.Signal) error {
	event, err := openStopEvent(pid)
	if errors.Is(err, windows.ERROR_FILE_NOT_FOUND) {
		return nil
	}
	if err != nil {
		return err
	}
	defer windows.CloseHandle(event)
	if signal != os.Kill {
		return windows.SetEvent(event)
	}
	server, err := windows.OpenProcess(windows.PROCESS_TERMINATE, false, uint32(pid))
	if err != nil {
		return err
	}
	defer windows.CloseHandle(server)
	return windows.TerminateProcess(server, 1)
}

// Signal kills the child if the signal is [os.Kill]. For any other signal it closes the child's
// standard input, which tells the child to exit.
func (c *Child) Signal(signal os.Signal) error {
	if signal == os.Kill {
		return c.Cmd.Process.Kill()
	}
	c.stop()
	return nil
}
