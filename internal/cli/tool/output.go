package tool

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync/atomic"
	"syscall"
)

// Runner is the type of [Command.Run].
type Runner = func(ctx context.Context, args []string, io IO) int

// CheckingOutput makes a tool fail if its output is lost, for example on a full disk. That is the
// rule for each [Command] with Build. It is not for a server, whose output is only a log.
func CheckingOutput(run Runner) Runner {
	return func(ctx context.Context, args []string, io IO) int {
		out := &checkedWriter{out: io.Out}
		io.Out = out
		code := run(ctx, args, io)
		if err := out.failure.Load(); code == 0 && err != nil {
			fmt.Fprintf(io.Err, "cannot write the output: %v\n", Cause(*err))
			return 1
		}
		return code
	}
}

// checkedWriter remembers that a write has failed. A reader that has had enough, such as head, is
// no failure.
type checkedWriter struct {
	out     io.Writer
	failure atomic.Pointer[error]
}

func (w *checkedWriter) Write(b []byte) (int, error) {
	n, err := w.out.Write(b)
	if err != nil && !errors.Is(err, syscall.EPIPE) {
		w.failure.Store(new(err))
	}
	return n, err
}

// fileOf returns the file behind a reader or writer.
func fileOf(stream any) (f *os.File, isFile bool) {
	switch w := stream.(type) {
	case *plainWriter:
		return fileOf(w.out)
	case *checkedWriter:
		return fileOf(w.out)
	}
	f, isFile = stream.(*os.File)
	return f, isFile
}
