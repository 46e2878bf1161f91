package kit

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"
)

// Buffer collects text, such as a log, while the test reads it.
type Buffer struct {
	mu   sync.Mutex
	text strings.Builder
}

// Write implements io.Writer.
func (b *Buffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

// String returns all that has been written so far.
func (b *Buffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.String()
}

// AwaitText polls the text function until its result contains every string in parts. Typical
// functions are Buffer.String and Server.Log.
func AwaitText(t testing.TB, text func() string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		AwaitMatch(t, text, regexp.QuoteMeta(part))
	}
}

// AwaitMatch waits until a regular expression matches in a text, and returns the match and its
// groups.
func AwaitMatch(t testing.TB, text func() string, pattern string) (match []string) {
	t.Helper()
	expression := regexp.MustCompile(pattern)
	Eventually(t, func() error {
		now := text()
		match = expression.FindStringSubmatch(now)
		if match == nil {
			return fmt.Errorf("nothing matches %#q in:\n%s", pattern, tail(now, 60))
		}
		return nil
	})
	return match
}

// Process is a child process of the test.
type Process struct {
	Cmd *exec.Cmd
	Out Buffer // standard output and standard error, unless the command sends them elsewhere

	done chan struct{} // closed when the process has ended
}

// StartProcess starts a command, and kills it when the test ends.
func StartProcess(t testing.TB, cmd *exec.Cmd) *Process {
	t.Helper()
	p, err := TryStartProcess(cmd)
	if err != nil {
		t.Fatal(err)
	}
	KeepIfFailed(t, filepath.Base(cmd.Path), p.Out.String)
	t.Cleanup(p.Kill)
	return p
}

// TryStartProcess starts a command that the caller must end.
func TryStartProcess(cmd *exec.Cmd) (*Process, error) {
	p := &Process{Cmd: cmd, done: make(chan struct{})}
	if cmd.Stdout == nil {
		cmd.Stdout = &p.Out
	}
	if cmd.Stderr == nil {
		cmd.Stderr = &p.Out
	}
	cmd.WaitDelay = 5 * time.Second // a child of the process may keep the output open
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	go func() {
		_ = cmd.Wait() // the exit code is in ProcessState
		close(p.done)
	}()
	return p, nil
}

// Done is closed when the process has ended.
func (p *Process) Done() <-chan struct{} { return p.done }

func (p *Process) hasEnded() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// Wait waits until the process has ended, and returns its exit code: -1 if a signal has ended it.
func (p *Process) Wait(t testing.TB) int {
	t.Helper()
	return p.WaitAtMost(t, Patience)
}

// WaitAtMost is like Wait, but with another timeout than [Patience].
func (p *Process) WaitAtMost(t testing.TB, timeout time.Duration) int {
	t.Helper()
	select {
	case <-p.done:
	case <-time.After(timeout):
		t.Fatalf("%s has not ended within %v:\n%s", p.Cmd, timeout, tail(p.Out.String(), 60))
	}
	return p.Cmd.ProcessState.ExitCode()
}

// Kill ends the process at once, as a crash does, and waits for it.
func (p *Process) Kill() {
	_ = p.Cmd.Process.Kill() // the process may have exited already
	<-p.done
}
