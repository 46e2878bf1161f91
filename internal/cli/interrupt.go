package cli

import (
	"context"
	"fmt"
	"time"

	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
)

// cleanUpTime returns how long a command may keep running after Ctrl-C or SIGTERM. It returns 0,
// meaning no limit, for the commands that run or stop servers, because an orderly shutdown may take
// long.
func cleanUpTime(c tool.Command) time.Duration {
	_, concernsServers := tool.Lookup(ServerCommands(nil), c.Name)
	switch {
	case concernsServers && c.Name != "secure":
		return 0
	case c.Name == "migrate", c.Name == "recover": // These tools finish or undo their current step.
		return 15 * time.Second
	}
	return client.CloseTimeout + 1500*time.Millisecond
}

// run runs a command and returns its exit code. If ctx ends while a tool is running, the exit code
// is tool.Interrupted, so that scripts do not mistake partial output for a complete result.
//
// Tools normally return when their context ends. However, a context cannot interrupt a write to a
// full pipe, or a read from a named pipe or a hanging disk. So run waits only for cleanUpTime, and
// the caller must then exit the process.
func run(ctx context.Context, c tool.Command, args []string, io tool.IO) int {
	limit := cleanUpTime(c)
	if limit == 0 {
		return c.Exec(ctx, args, io)
	}
	done := make(chan int, 1)
	go func() { done <- c.Exec(ctx, args, io) }()
	select {
	case code := <-done:
		if ctx.Err() == nil {
			return code
		}
	case <-ctx.Done():
		select {
		case <-done:
		case <-time.After(limit):
			warnOfUncleanEnd(io, limit)
		}
	}
	return tool.Interrupted
}

// warnOfUncleanEnd warns that the process exits although an interrupted tool is still blocked. It
// gives up on printing after a moment, because standard error may be the very pipe on which the
// tool is blocked.
func warnOfUncleanEnd(io tool.IO, limit time.Duration) {
	written := make(chan struct{})
	go func() {
		defer close(written)
		fmt.Fprintf(io.Err,
			"The tool was still blocked %v after the interruption, and ends without cleaning up. Its output may be incomplete.\n", limit)
	}()
	select {
	case <-written:
	case <-time.After(100 * time.Millisecond):
	}
}
