package metashell

import (
	"context"
	"fmt"
	"io"
	"os"
	"path"
	"slices"
	"strings"

	"gregor/internal/cli/tool"

	"golang.org/x/term"
)

// terminalReader reads lines with editing, history and completion. It returns false unless both
// input and output are a terminal.
func (s *shell) terminalReader(ctx context.Context, streams tool.IO) (lineReader, bool) {
	in, isFile := streams.In.(*os.File)
	out := tool.AsIs(streams.Out)
	if !isFile || !tool.IsTerminal(in) || !tool.IsTerminal(out) {
		return nil, false
	}
	editor := term.NewTerminal(rawTerminal{streams.Input(ctx), out}, prompt)
	editor.AutoCompleteCallback = func(line string, pos int, key rune) (string, int, bool) {
		if key != '\t' {
			return "", 0, false
		}
		head := s.complete(line[:pos])
		return head + line[pos:], len(head), true
	}
	return func() (string, error) {
		s.columns = tool.Columns(out)
		if err := editor.SetSize(s.columns, 1); err != nil {
			return "", err
		}
		before, err := term.MakeRaw(int(in.Fd()))
		if err != nil {
			return "", err
		}
		defer term.Restore(int(in.Fd()), before)
		line, err := editor.ReadLine()
		if err != nil {
			fmt.Fprint(out, "\r\n")
		}
		return line, err
	}, true
}

// rawTerminal wraps a terminal in raw mode, where Ctrl-C arrives as a character instead of a
// signal. It makes that character exit the tool.
type rawTerminal struct {
	in io.Reader
	io.Writer
}

func (t rawTerminal) Read(p []byte) (int, error) {
	const ctrlC = 3
	n, err := t.in.Read(p)
	if slices.Contains(p[:n], ctrlC) {
		return 0, tool.Exit(tool.Interrupted)
	}
	return n, err
}

// complete extends the last word of line to the longest common prefix of the matching commands or
// paths.
func (s *shell) complete(line string) string {
	start := strings.LastIndexByte(line, ' ') + 1
	dir, typed := path.Split(line[start:])
	names := s.commandNames()
	if command := strings.TrimSpace(line[:start]); command != "" && command != "man" {
		names = s.namesIn(dir)
	}
	names = slices.DeleteFunc(names, func(name string) bool { return !strings.HasPrefix(name, typed) })
	if len(names) == 0 {
		return line
	}
	common := names[0]
	for _, name := range names {
		for !strings.HasPrefix(name, common) {
			common = common[:len(common)-1]
		}
	}
	escape := strings.NewReplacer(" ", `\ `, `\`, `\\`, `"`, `\"`, "'", `\'`)
	return line + escape.Replace(tool.Cell(strings.ToValidUTF8(common[len(typed):], "")))
}

// namesIn returns the entries of a directory, with a slash after those that are directories.
func (s *shell) namesIn(dir string) (names []string) {
	for _, m := range s.resolve(dir) {
		for name, child := range m.children() {
			if child.isDirectory() {
				name += "/"
			}
			names = append(names, name)
		}
	}
	return names
}
