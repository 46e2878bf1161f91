package signals

import (
	"context"
	"crypto/rand"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gregor/internal/cli"
	"gregor/internal/cli/tool"
	"gregor/test/kit"
)

// These are the values of $TIMEOUT, in milliseconds. The long one exceeds the test's own timeout
// (kit.Patience), so the test fails if a tool waits that long.
const (
	shortTimeout = "1000"
	longTimeout  = "600000"
)

// running is a command-line tool that runs concurrently with the test. It is not started through
// cli.Execute, which abandons an interrupted tool after a timeout and would therefore hide a hang.
type running struct {
	out       kit.Buffer // stdout and stderr
	interrupt func()
	done      chan struct{}
	code      int
}

func start(t *testing.T, p *peer, timeout string, stdin io.Reader, line string) *running {
	dir := t.TempDir()
	values := strings.NewReplacer("$PEER", p.addr, "$DIR", filepath.ToSlash(dir),
		"$NAME", rand.Text(), "$TIMEOUT", timeout, "$SECONDS", strings.TrimSuffix(timeout, "000"), "$SECURITY", p.security)
	for name, text := range inputFiles {
		if !strings.Contains(line, "$DIR/"+name) {
			continue
		}
		if strings.Contains(text, "$KEY") {
			key := kit.NewAuthority(t).Issue("broker", time.Now().Add(time.Hour))
			text = strings.ReplaceAll(text, "$KEY", filepath.ToSlash(key))
		}
		if err := os.WriteFile(filepath.Join(dir, name), []byte(values.Replace(text)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	words := strings.Fields(line)
	for i := range words {
		words[i] = values.Replace(words[i])
	}
	c, found := tool.Lookup(cli.Commands(), words[0])
	if !found {
		t.Fatalf("there is no tool %s", words[0])
	}
	ctx, interrupt := context.WithCancel(t.Context())
	r := &running{interrupt: interrupt, done: make(chan struct{})}
	go func() {
		defer close(r.done)
		r.code = c.Exec(ctx, words[1:], tool.IO{In: stdin, Out: &r.out, Err: &r.out})
	}()
	return r
}

// wait waits for the tool to exit. The time limit is enforced only in `make soak`.
func (r *running) wait(t *testing.T, limit time.Duration) {
	t.Helper()
	began := time.Now()
	select {
	case <-r.done:
		kit.AtMost(t, "the end", time.Since(began), limit)
	case <-time.After(kit.Patience):
		t.Fatalf("the tool does not end. It has printed:\n%s", &r.out)
	}
}

// expect waits for the end of the tool, and checks its exit code and a part of its output.
func (r *running) expect(t *testing.T, code int, part string) {
	t.Helper()
	r.wait(t, endsWithin)
	if r.code != code || !strings.Contains(r.out.String(), part) {
		t.Errorf("got exit code %d and\n%s\nwant exit code %d and %q", r.code, &r.out, code, part)
	}
}

// openInput returns a stdin that yields the text and then blocks, without EOF, until the test ends.
func openInput(t *testing.T, text string) io.Reader {
	r, w := io.Pipe()
	t.Cleanup(func() { w.Close() })
	return io.MultiReader(strings.NewReader(text), r)
}
