//go:build unix

package signals

import (
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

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

// A second signal normally aborts a tool's cleanup. But one that follows the first immediately must
// be ignored, because timeout(1) sends its signal twice: to the process, and then to its process
// group.
func TestOnlyALaterSignalCutsTheCleanUpShort(t *testing.T) {
	kit.SoakOnly(t)
	silent := startPeer(t, "", fault{})
	line := "producer-perf-test --topic out --num-records 1 --record-size 1 --throughput -1 --bootstrap-server " + silent.addr
	program := kit.StartProcess(t, exec.Command(kit.Binary(t), strings.Fields(line)...))
	kit.Receive(t, "the first request", silent.failed.Done())
	began := time.Now()
	kit.Until(t, "the program has ended", func() bool { return program.Cmd.Process.Signal(syscall.SIGTERM) != nil })
	if took := time.Since(began); took < 500*time.Millisecond {
		t.Errorf("repeated signals have ended the program after %v, want at least 500ms", took)
	}
	if program.Wait(t) == tool.Interrupted {
		t.Error("the program has finished its clean-up, want a later signal to end it")
	}
}
