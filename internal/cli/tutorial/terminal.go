package tutorial

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"gregor/internal/cli/process"
	"gregor/internal/cli/screen"
)

// terminal is a long-running command that the tutorial's reader would run in a separate terminal
// window.
type terminal struct {
	*process.Child
	name    string
	command string // the command line as the reader would type it
	log     string // the file in the tutorial's directory that records all output

	mu    sync.Mutex
	lines []string
	shows func(line string) bool // selects the output lines to display
}

// printed returns the output lines so far, starting at the given index.
func (t *terminal) printed(from int) []string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.lines[min(from, len(t.lines)):])
}

func (t *terminal) hush() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.shows = func(string) bool { return false }
}

// says reports whether any output line contains text.
func (t *terminal) says(text string) bool {
	return slices.ContainsFunc(t.printed(0), func(line string) bool { return strings.Contains(line, text) })
}

// open runs a command in a terminal of its own.
func (t *tutorial) open(name, script string, args ...string) (*terminal, error) {
	return t.openShowing(func(string) bool { return true }, name, script, args...)
}

// openServer is like open, but displays only the server's startup message and its warnings.
func (t *tutorial) openServer(name, script string, args ...string) (*terminal, error) {
	telling := func(line string) bool {
		return !strings.Contains(line, " INFO ") || strings.Contains(line, " started ")
	}
	return t.openShowing(telling, name, script, args...)
}

func (t *tutorial) openShowing(shows func(line string) bool, name, script string, args ...string) (*terminal, error) {
	cmd, typed := t.stage.command(script, args)
	n := &terminal{name: name, command: typed, shows: shows}
	n.log = filepath.Join("logs", strings.ReplaceAll(name, " ", "-")+".log")
	file, err := os.OpenFile(filepath.Join(t.stage.dir, n.log), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	if err != nil {
		return nil, err
	}
	t.say.command(name, n.command)
	show := &screen.LineWriter{Line: func(text string) {
		n.mu.Lock()
		n.lines = append(n.lines, text)
		shows := n.shows(text)
		n.mu.Unlock()
		if shows {
			t.say.output(name, text)
		}
	}}
	n.Child, err = process.Start(cmd, io.MultiWriter(file, show), func() {
		show.End()
		_ = file.Close()
	})
	if err != nil {
		_ = file.Close()
		return nil, fmt.Errorf("%s: %w", n.command, err)
	}
	t.terminals = append(t.terminals, n)
	return n, nil
}

// typed sends a line of input to a terminal's command, as if the user had typed it.
func (t *tutorial) typed(n *terminal, line string) error {
	t.say.output(n.name, "> "+line)
	if _, err := io.WriteString(n.Input, line+"\n"); err != nil {
		return &finding{wrong: fmt.Sprintf("%s takes no more input: %v", n.name, err), look: []*terminal{n}}
	}
	return nil
}

// interrupt presses Ctrl-C in a terminal and waits until its command has ended.
func (t *tutorial) interrupt(ctx context.Context, n *terminal) error {
	t.say.output(n.name, "^C")
	n.hush()
	return t.end(ctx, n, os.Interrupt)
}

// end sends a signal to a terminal's command and waits until it has ended.
func (t *tutorial) end(ctx context.Context, n *terminal, signal os.Signal) error {
	if err := n.Signal(signal); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, outcomeTimeout)
	defer cancel()
	select {
	case <-n.Done:
	case <-ctx.Done():
		return &finding{wrong: fmt.Sprintf("%s has not ended %v after it was told to", n.name, outcomeTimeout), look: []*terminal{n}}
	}
	t.forget(n)
	return nil
}

func (t *tutorial) forget(n *terminal) {
	t.terminals = slices.DeleteFunc(t.terminals, func(o *terminal) bool { return o == n })
}

// endAll stops all terminals in reverse order: the clients, then the brokers, then ZooKeeper.
func (t *tutorial) endAll(timeout time.Duration) {
	for len(t.terminals) > 0 {
		last := len(t.terminals) - 1
		n := t.terminals[last]
		t.terminals = t.terminals[:last]
		n.hush()
		process.EndAll([]*process.Child{n.Child}, timeout)
	}
}

// outcome is the output and exit code of a finished command.
type outcome struct {
	command string
	text    string // standard output and standard error, interleaved
	code    int
}

// run runs a command to completion, and displays it with its output. It returns an error if the
// command cannot be run, but not for a non-zero exit code.
func (t *tutorial) run(ctx context.Context, script string, args ...string) (outcome, error) {
	return t.runShown(ctx, true, script, args...)
}

// ask is like run, but displays nothing.
func (t *tutorial) ask(ctx context.Context, script string, args ...string) (outcome, error) {
	return t.runShown(ctx, false, script, args...)
}

func (t *tutorial) runShown(ctx context.Context, show bool, script string, args ...string) (outcome, error) {
	cmd, typed := t.stage.command(script, args)
	o := outcome{command: typed}
	if show {
		t.say.command("", o.command)
	}
	ctx, cancel := context.WithTimeout(ctx, outcomeTimeout)
	defer cancel()
	var text strings.Builder
	lines := &screen.LineWriter{Line: func(line string) {
		if show {
			t.say.output("", line)
		}
		text.WriteString(line + "\n")
	}}
	c, err := process.Start(cmd, lines, lines.End)
	if err != nil {
		return o, fmt.Errorf("%s: %w", o.command, err)
	}
	c.WaitOrKill(ctx)
	if ctx.Err() != nil {
		return o, &finding{wrong: fmt.Sprintf("%s has not ended within %v", o.command, outcomeTimeout)}
	}
	o.text, o.code = text.String(), cmd.ProcessState.ExitCode()
	return o, nil
}

// mustRun is like run, but treats a non-zero exit code as an error.
func (t *tutorial) mustRun(ctx context.Context, script string, args ...string) (outcome, error) {
	o, err := t.run(ctx, script, args...)
	if err == nil && o.code != 0 {
		err = &finding{wrong: fmt.Sprintf("%s ends with exit code %d, not 0", o.command, o.code)}
	}
	return o, err
}

// until retries a check until it returns nil. After outcomeTimeout it returns the last error.
func (t *tutorial) until(ctx context.Context, holds func(context.Context) error) error {
	return t.untilWithin(ctx, outcomeTimeout, holds)
}

func (t *tutorial) untilWithin(ctx context.Context, timeout time.Duration, holds func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	var last error
	for {
		err := holds(ctx)
		if err == nil {
			return nil
		}
		if ctx.Err() == nil {
			last = err
		}
		for _, n := range t.terminals {
			if !n.Running() {
				return &finding{wrong: fmt.Sprintf("%s has ended by itself (%s)", n.name, n.Outcome()), look: []*terminal{n}}
			}
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			if last == nil {
				last = ctx.Err()
			}
			return last
		}
	}
}
