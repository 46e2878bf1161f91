// Command gregor is a Kafka broker and Kafka's tools in one binary. The first argument, or the name
// under which it is called (kafka-topics, kafka-topics.sh), selects the tool.
package main

import (
	"context"
	"os"
	"os/signal"
	"runtime"
	"runtime/debug"
	"syscall"
	"time"

	"gregor/internal/cli"
	"gregor/internal/cli/tool"
)

func main() {
	limitPauses()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	// Calling stop restores the default signal handling, so that a second signal kills the process.
	// The call is delayed because timeout(1) sends each signal twice in quick succession.
	context.AfterFunc(ctx, func() { time.AfterFunc(500*time.Millisecond, stop) })
	var heap []byte
	prepareServer := func() {
		heap = tuneServer()
		releaseProgramPages()
	}
	commands := append(cli.ServerCommands(prepareServer), cli.Commands()...)
	code := cli.Execute(ctx, os.Args, tool.IO{In: os.Stdin, Out: os.Stdout, Err: os.Stderr, Env: os.Getenv}, commands)
	runtime.KeepAlive(heap)
	os.Exit(code)
}

// emptyHeap is memory that is allocated but never used. The garbage collector counts it as part of
// a server's heap, but it takes no physical memory.
const emptyHeap = 32 << 20

// tuneServer makes the garbage collector run when the heap has grown by half, but not before 16 MB
// were allocated. A server uses only a few megabytes of heap, because record bytes are not in it.
// Collecting after every two megabytes would cost a tenth of the CPU time with small requests.
//
// GOGC overrides this. The empty heap counts against a memory limit too, so it takes at most an
// eighth of that.
func tuneServer() (heap []byte) {
	if os.Getenv("GOGC") != "" {
		return nil
	}
	debug.SetGCPercent(50)
	return make([]byte, min(emptyHeap, debug.SetMemoryLimit(-1)/8))
}
