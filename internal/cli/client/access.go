package client

import (
	"context"
	"errors"
	"fmt"
	"io"

	"gregor/internal/base/clock"
	"gregor/internal/cli/tool"

	"github.com/twmb/franz-go/pkg/kgo"
)

// CheckAccess waits until a broker answers or ctx ends, and then returns nil. It fails if the login
// or the TLS handshake is refused. Without this check, a producer or consumer of the client library
// would silently retry forever.
//
// If the peer closes the connection, CheckAccess only warns. The cause may be a wrong
// security.protocol, but also a proxy whose broker is temporarily down.
func CheckAccess(ctx context.Context, cl *kgo.Client, warnings io.Writer) error {
	warned := false
	for ctx.Err() == nil {
		err := ping(ctx, cl)
		if err == nil || IsRefusal(err) {
			return err
		}
		if isClosedByPeer(err) && !warned {
			warned = true
			fmt.Fprintf(warnings, "WARN No broker has answered yet. Trying again. %s\n", tool.Explain(err))
		}
		clock.Sleep(ctx, dialPause)
	}
	return nil
}

// ping checks that a broker answers. It returns when ctx ends, even if its request is queued behind
// an earlier request on the connection.
func ping(ctx context.Context, cl *kgo.Client) error {
	result := make(chan error, 1)
	go func() { result <- cl.Ping(ctx) }()
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// IsRefusal reports whether err is a rejection that retrying cannot fix. It returns false for
// errors caused by a stopped or slow broker, even in the middle of a TLS handshake.
func IsRefusal(err error) bool {
	if tool.IsBrokerAnswer(err) {
		return IsFatal(err)
	}
	unanswered := errors.As(err, new(*UnreachableError)) || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)
	return IsFinal(err) && !unanswered && !isClosedByPeer(err)
}

func isClosedByPeer(err error) bool {
	return errors.As(err, new(*kgo.ErrFirstReadEOF)) || errors.Is(err, io.EOF) ||
		errors.Is(err, io.ErrUnexpectedEOF) || tool.IsBrokenOff(err)
}
