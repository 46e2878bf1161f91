package process

import (
	"context"
	"io"
	"os"
	"os/exec"
	"time"

	"gregor/internal/cli/tool"
)

// endWithInputEnv is the environment variable that makes a gregor process shut down when its
// standard input is closed, so that a child never outlives its parent. A parent also stops its
// children this way, because it works on every operating system.
const endWithInputEnv = "GREGOR_END_WITH_INPUT"

// Child is a child process that exits when its parent does.
type Child struct {
	Input io.WriteCloser // its standard input
	Cmd   *exec.Cmd
	// Done is closed after the process has exited and err has been set.
	Done chan struct{}
	err  error
}

// Start starts cmd with its output going to w. The callback runs once the process has exited and
// all its output is written. The command must exit when its standard input closes, for example by
// using EndWithInput.
func Start(cmd *exec.Cmd, w io.Writer, ended func()) (*Child, error) {
	c := &Child{Cmd: cmd, Done: make(chan struct{})}
	cmd.Stdout, cmd.Stderr = w, w
	if cmd.Env == nil {
		cmd.Env = os.Environ()
	}
	cmd.Env = append(cmd.Env, endWithInputEnv+"=1")
	ownGroup(cmd)
	var err error
	if c.Input, err = cmd.StdinPipe(); err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	go func() {
		c.err = cmd.Wait()
		ended()
		close(c.Done)
	}()
	return c, nil
}

// stop asks the process to exit by closing its standard input.
func (c *Child) stop() { _ = c.Input.Close() }

// Outcome describes how the process exited. Call it only after Done is closed.
func (c *Child) Outcome() string {
	if c.err != nil {
		return c.err.Error()
	}
	return "exit status 0"
}

// Running reports whether the process has not ended yet.
func (c *Child) Running() bool {
	select {
	case <-c.Done:
		return false
	default:
		return true
	}
}

// WaitOrKill waits for the process to exit, and kills it if ctx ends first.
func (c *Child) WaitOrKill(ctx context.Context) (killed bool) {
	select {
	case <-c.Done:
		return false
	case <-ctx.Done():
	}
	_ = c.Cmd.Process.Kill()
	<-c.Done
	return true
}

// EndAll asks the children to exit, and waits for them. It kills the children that still run after
// timeout, and returns their indexes.
func EndAll(children []*Child, timeout time.Duration) (killed []int) {
	for _, c := range children {
		c.stop()
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	for i, c := range children {
		if c.WaitOrKill(ctx) {
			killed = append(killed, i)
		}
	}
	return killed
}

// EndWithInput returns a context that ends when standard input is closed, if endWithInputEnv is
// set.
func EndWithInput(ctx context.Context, io tool.IO) (context.Context, func()) {
	if os.Getenv(endWithInputEnv) == "" {
		return ctx, func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		for b := make([]byte, 256); ; {
			if _, err := io.In.Read(b); err != nil {
				cancel()
				return
			}
		}
	}()
	return ctx, cancel
}
