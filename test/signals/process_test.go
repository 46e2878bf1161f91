//go:build unix

package signals

import (
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"gregor/internal/cli/tool"
	"gregor/test/kit"
)

func TestMain(m *testing.M) { kit.Main(m) }

func TestTheFirstSignalEndsTheProgram(t *testing.T) {
	for _, signal := range []syscall.Signal{syscall.SIGINT, syscall.SIGTERM} {
		for _, line := range []string{"console-consumer --topic orders", "topics --list"} {
			silent := startPeer(t, "", fault{})
			program := kit.StartProcess(t, exec.Command(kit.Binary(t), strings.Fields(line+" --bootstrap-server "+silent.addr)...))
			kit.Receive(t, "the first request", silent.failed.Done())
			if err := program.Cmd.Process.Signal(signal); err != nil {
				t.Fatal(err)
			}
			if code := program.Wait(t); code != tool.Interrupted {
				t.Errorf("%s has exit code %d after %v, want %d:\n%s", line, code, signal, tool.Interrupted, &program.Out)
			}
		}
	}
}
