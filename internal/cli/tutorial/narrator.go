package tutorial

import (
	"fmt"
	"hash/fnv"
	"strings"

	"gregor/internal/cli/screen"
)

// narrator prints the tutorial's commands and their output. It prefixes each line with the name of
// the tutorial's terminal window that it belongs to. It uses colours only when printing to a real
// terminal.
type narrator struct {
	screen *screen.Screen
	colour bool
}

const (
	ansiBold  = "1"
	ansiDim   = "2"
	ansiRed   = "31"
	ansiGreen = "32"
)

func (n *narrator) paint(code, text string) string {
	if !n.colour || text == "" {
		return text
	}
	return "\x1b[" + code + "m" + text + "\x1b[0m"
}

func (n *narrator) title(text string) {
	n.screen.Line("\n" + n.paint(ansiBold, text))
}

func (n *narrator) text(format string, args ...any) {
	n.screen.Line(fmt.Sprintf(format, args...))
}

func (n *narrator) command(terminal, command string) {
	n.screen.Line(n.prefix(terminal) + n.paint(ansiBold, "$ "+command))
}

func (n *narrator) output(terminal, line string) {
	n.screen.Line(n.prefix(terminal) + line)
}

// prefix returns the label for the output lines of a terminal, in colour if that is enabled.
func (n *narrator) prefix(terminal string) string {
	if terminal == "" {
		return ""
	}
	h := fnv.New32a()
	_, _ = h.Write([]byte(terminal))
	return n.paint(fmt.Sprint(33+h.Sum32()%4), fmt.Sprintf("%-12s", terminal)+"| ")
}

func (n *narrator) picture(text string) {
	for line := range strings.Lines(text) {
		n.screen.Line("    " + strings.TrimRight(line, "\n"))
	}
}
