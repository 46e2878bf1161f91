package tool_test

import (
	"context"
	"fmt"
	"strings"
	"syscall"
	"testing"

	"gregor/internal/cli/storage"
	"gregor/internal/cli/tool"
	"gregor/internal/cli/zkshell"
)

type failingWriter struct{ err error }

func (w failingWriter) Write([]byte) (int, error) { return 0, w.err }

func TestACommandFailsIfItsOutputIsLostButNotIfItsReaderHasHadEnough(t *testing.T) {
	list := func(*tool.Flags) tool.Action {
		return func(_ context.Context, io tool.IO) error {
			fmt.Fprintln(io.Out, "orders")
			return nil
		}
	}
	for name, c := range map[string]struct {
		command tool.Command
		args    []string
	}{
		"a result":             {tool.Command{Name: "list", NoArgs: true, Build: list}, nil},
		"records":              {tool.Command{Name: "list", NoArgs: true, Raw: true, Build: list}, nil},
		"the help":             {tool.Command{Name: "list", Build: list}, []string{"--help"}},
		"a new id":             {storage.Command(), []string{"random-uuid"}},
		"a shell of ZooKeeper": {zkshell.Command(), []string{"--help"}},
	} {
		for cause, want := range map[syscall.Errno]int{syscall.ENOSPC: 1, syscall.EPIPE: 0} {
			var said strings.Builder
			code := c.command.Exec(t.Context(), c.args, tool.IO{Out: failingWriter{cause}, Err: &said})
			if code != want || strings.Contains(said.String(), "cannot write the output") != (want == 1) {
				t.Errorf("%s, %v: got exit code %d and %q, want %d", name, cause, code, said.String(), want)
			}
		}
	}
}
