package zkshell

import (
	"context"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"gregor/internal/cli/tool"
	"gregor/internal/zookeeper/client"
	"gregor/internal/zookeeper/proto"

	"golang.org/x/term"
)

// lineEditor reads lines of a terminal, with editing, history and completion.
type lineEditor struct{ terminal *term.Terminal }

// newLineEditor returns a line editor for the shell's terminal, or nil if there is no terminal.
//
// Until the restore function is called, the terminal is in raw mode, and Ctrl-C calls the interrupt
// function. The shell's output goes through the editor, so that it does not garble the line being
// typed.
func newLineEditor(s *shell, interrupt func()) (e *lineEditor, restore func()) {
	in, ok := s.io.In.(*os.File)
	if !ok || !tool.IsTerminal(s.io.In) || !tool.IsTerminal(s.io.Out) {
		return nil, func() {}
	}
	before, err := term.MakeRaw(int(in.Fd()))
	if err != nil {
		return nil, func() {}
	}
	e = &lineEditor{terminal: term.NewTerminal(struct {
		io.Reader
		io.Writer
	}{newKeyboard(in, interrupt), tool.AsIs(s.io.Out)}, "")}
	if width, height, err := term.GetSize(int(in.Fd())); err == nil && width > 0 {
		_ = e.terminal.SetSize(width, height)
	}
	e.terminal.AutoCompleteCallback = s.complete
	out, errs := s.io.Out, s.io.Err
	s.mu.Lock()
	s.io.Out = tool.Escaping(e.terminal)
	if tool.IsTerminal(errs) {
		s.io.Err = tool.Escaping(e.terminal)
	}
	s.mu.Unlock()
	return e, func() {
		s.mu.Lock()
		s.io.Out, s.io.Err = out, errs
		s.mu.Unlock()
		_ = term.Restore(int(in.Fd()), before)
	}
}

// read prints the prompt and reads a line. It returns io.EOF if the user presses Ctrl-C, or presses
// Ctrl-D on an empty line.
func (e *lineEditor) read(prompt string) (string, error) {
	e.terminal.SetPrompt(prompt)
	return e.terminal.ReadLine()
}

// completeTimeout limits how long tab completion waits for the server.
const completeTimeout = 2 * time.Second

// complete extends the word before the cursor to the longest common prefix of the matching commands
// or znode paths.
func (s *shell) complete(line string, pos int, key rune) (string, int, bool) {
	if key != '\t' {
		return "", 0, false
	}
	start := strings.LastIndexByte(line[:pos], ' ') + 1
	word := line[start:pos]
	var choices []string
	switch {
	case start == 0:
		for name := range commands() {
			choices = append(choices, name+" ")
		}
	case strings.HasPrefix(word, "/") && s.zk != nil:
		choices = s.nodesBeside(word)
	}
	choices = slices.DeleteFunc(choices, func(c string) bool { return !strings.HasPrefix(c, word) })
	if len(choices) == 0 {
		return "", 0, false
	}
	common := choices[0]
	for _, c := range choices[1:] {
		for !strings.HasPrefix(c, common) {
			common = common[:len(common)-1]
		}
	}
	return line[:start] + common + line[pos:], start + len(common), true
}

// nodesBeside returns the paths of all znodes that have the same parent as the partly typed path in
// the word argument.
func (s *shell) nodesBeside(word string) (paths []string) {
	parent := word[:strings.LastIndexByte(word, '/')]
	on := parent
	if on == "" {
		on = "/"
	}
	if client.CheckPath(on) != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), completeTimeout)
	defer cancel()
	reply, err := s.zk.Call(ctx, &proto.GetChildrenRequest{Type: proto.OpGetChildren, Path: s.zk.WithChroot(on)})
	if err != nil {
		return nil
	}
	for _, child := range reply.(*proto.ChildrenReply).Children {
		paths = append(paths, parent+"/"+child)
	}
	return paths
}
