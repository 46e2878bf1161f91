package tool_test

import (
	"context"
	"fmt"
	"strings"
	"syscall"
	"testing"

	"gregor/internal/cli/tool"
)

type failingWriter struct{ err error }

func (w failingWriter) Write([]byte) (int, error) { return 0, w.err }

func TestACommandFailsIfItsOutputIsLostButNotIfItsReaderHasHadEnough(t *testing.T) {
	command := tool.Command{Name: "list", NoArgs: true, Build: func(*tool.Flags) tool.Action {
		return func(_ context.Context, io tool.IO) error {
			fmt.Fprintln(io.Out, "orders")
			return nil
		}
	}}
	for cause, want := range map[syscall.Errno]int{syscall.ENOSPC: 1, syscall.EPIPE: 0} {
		var said strings.Builder
		code := command.Exec(t.Context(), nil, tool.IO{Out: failingWriter{cause}, Err: &said})
		if code != want || strings.Contains(said.String(), "cannot write the output") != (want == 1) {
			t.Errorf("%v: got exit code %d and %q, want %d", cause, code, said.String(), want)
		}
	}
}
