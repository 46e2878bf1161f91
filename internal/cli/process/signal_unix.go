//go:build !windows

package process

import (
	"context"
	"errors"
	"os"
)

// AcceptStop returns ctx unchanged. On Unix [Signal] sends a real signal, which already cancels
// ctx.
func AcceptStop(ctx context.Context) (context.Context, func()) { return ctx, func() {} }

// Signal sends a signal to a process. It returns nil if the process has already exited.
func Signal(pid int, signal os.Signal) error {
	p, err := os.FindProcess(pid)
	if err == nil {
		err = p.Signal(signal)
	}
	if errors.Is(err, os.ErrProcessDone) {
		return nil
	}
	return err
}

// Signal sends a signal to the child. The error is [os.ErrProcessDone] if it has ended.
func (c *Child) Signal(signal os.Signal) error { return c.Cmd.Process.Signal(signal) }
