package neterr

import (
	"fmt"
	"io"
	"testing"
)

type emptyJoin struct{ error }

func (emptyJoin) Unwrap() []error { return nil }

func TestRootFollowsTheLastWrappedError(t *testing.T) {
	for _, want := range []error{io.EOF, emptyJoin{io.EOF}} {
		err := fmt.Errorf("%w: %w", io.ErrClosedPipe, fmt.Errorf("dial: %w", want))
		if got := Root(err); got != want {
			t.Errorf("got %#v, want %#v", got, want)
		}
	}
}
