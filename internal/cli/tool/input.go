package tool

import (
	"context"
	"io"
)

// Input returns standard input as a reader that fails with ctx.Err() once ctx ends, even during a
// blocked read.
func (i IO) Input(ctx context.Context) io.Reader { return interruptibleReader{ctx, i.In} }

type interruptibleReader struct {
	ctx context.Context
	in  io.Reader
}

// Read reads on another goroutine, because a read from a terminal or a pipe cannot be cancelled.
// That goroutine may outlive the call, so it has a buffer of its own.
func (r interruptibleReader) Read(p []byte) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	buffer := make([]byte, len(p))
	done := make(chan error, 1)
	go func() {
		n, err := r.in.Read(buffer)
		buffer = buffer[:n]
		done <- err
	}()
	select {
	case err := <-done:
		return copy(p, buffer), err
	case <-r.ctx.Done():
		return 0, r.ctx.Err()
	}
}
