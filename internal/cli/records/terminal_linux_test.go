package records

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	"gregor"
	"gregor/internal/cli/console"
	"gregor/internal/cli/tool"
	"gregor/test/kit"

	"golang.org/x/sys/unix"
)

// openTerminal returns a terminal, and what it is asked to show.
func openTerminal(t *testing.T) (terminal *os.File, shown *bufio.Reader) {
	screen := kit.MustGet(os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0))
	kit.Must(t, unix.IoctlSetPointerInt(int(screen.Fd()), unix.TIOCSPTLCK, 0))
	number := kit.MustGet(unix.IoctlGetInt(int(screen.Fd()), unix.TIOCGPTN))
	terminal = kit.MustGet(os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0))
	t.Cleanup(func() {
		kit.Must(t, terminal.Close())
		kit.Must(t, screen.Close())
	})
	return terminal, bufio.NewReader(screen)
}

func TestARecordIsEscapedOnATerminalAndUnchangedInAPipe(t *testing.T) {
	const value, escaped = "9000\r1\x1b[2J\u202e", `9000\u000d1\u001b[2J\u202e`
	c := startWith(t, gregor.ClusterConfig{})
	c.produce(value, "t --input raw")
	terminal, shown := openTerminal(t)
	for line, command := range map[string]tool.Command{
		"t": ConsumeCommand(),
		"--topic t --partition 0 --offset 0 --max-messages 1": console.ConsumerCommand(),
	} {
		if code := command.Exec(t.Context(), c.args(line), tool.IO{Out: terminal, Err: io.Discard}); code != 0 {
			t.Fatalf("%s exits with %d", command.Name, code)
		}
		if got := strings.TrimSpace(kit.MustGet(shown.ReadString('\n'))); got != escaped {
			t.Errorf("%s shows %q, want %q", command.Name, got, escaped)
		}
		if got := c.run(command, "", line, 0); got != value+"\n" {
			t.Errorf("%s writes %q to a pipe, want %q", command.Name, got, value)
		}
	}
}
