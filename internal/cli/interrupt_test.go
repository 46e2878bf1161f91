package cli

import (
	"context"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/cli/tool"
)

// After an interrupt, a tool must exit within seconds, even if it ignores its context and is
// blocked writing its output. A server may take as long as it needs to shut down.
func TestBlockedToolEnds(t *testing.T) {
	for name, want := range map[string]struct {
		code   int
		within time.Duration
	}{
		"dump-log":     {tool.Interrupted, 5 * time.Second},
		"migrate":      {tool.Interrupted, 16 * time.Second},
		"server-start": {0, time.Hour},
	} {
		synctest.Test(t, func(t *testing.T) {
			unread, pipe := io.Pipe()
			defer unread.Close()
			time.AfterFunc(time.Hour, func() { unread.Close() })
			blocked := tool.Command{Name: name, Run: func(_ context.Context, _ []string, streams tool.IO) int {
				_, _ = io.WriteString(streams.Out, "text")
				return 0
			}}
			errs, errPipe := io.Pipe()
			defer errs.Close()
			ctx, interrupt := context.WithCancel(t.Context())
			interrupt()
			began := time.Now()
			code := Execute(ctx, []string{"gregor", name}, tool.IO{Out: pipe, Err: errPipe}, []tool.Command{blocked})
			if took := time.Since(began); code != want.code || took > want.within {
				t.Errorf("%s has exit code %d after %v, want %d within %v", name, code, took, want.code, want.within)
			}
		})
	}
}
