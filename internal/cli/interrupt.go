package cli

import (
	"context"
	"fmt"
	"time"

	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
)

// cleanUpTime is how long a command may go on after Ctrl-C or SIGTERM. It is 0 for the commands that run or stop servers, which
// take the time that an orderly shutdown needs.
func cleanUpTime(c tool.Command) time.Duration {
	_, concernsServers := tool.Lookup(ServerCommands(nil), c.Name)
	switch {
	case concernsServers && c.Name != "secure":
		return 0
	case c.Name == "migrate", c.Name == "recover": // they complete or undo the step that they are in
		return 15 * time.Second
	}
	return client.CloseTimeout + 1500*time.Millisecond
}

// run runs a command. A tool whose context ends has the exit code tool.Interrupted, so that no script takes half of a result for all
// of it.
//
// Tools end by themselves with their context. But no context ends a write to a pipe that nobody reads, or a read from a named pipe
// or a hanging disk. After cleanUpTime, run therefore returns without the tool, and the caller must end the process.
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

// warnOfUncleanEnd does not wait long for its write, because standard error may be the pipe that blocks the tool.
func warnOfUncleanEnd(io tool.IO, limit time.Duration) {
	written := make(chan struct{})
	go func() {
		defer close(written)
		fmt.Fprintf(io.Err, "The tool was still blocked %v after the interruption, and ends without cleaning up. Its output may be incomplete.\n", limit)
	}()
	select {
	case <-written:
	case <-time.After(100 * time.Millisecond):
	}
}
