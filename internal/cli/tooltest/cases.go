package tooltest

import (
	"fmt"
	"regexp"
	"strings"
	"sync"
	"testing"

	"gregor/internal/cli/tool"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Case is a command line with its expected result against a fake Broker.
type Case struct {
	Args string
	Code int
	// Out is the whole expected standard output, without trailing spaces. The broker's address
	// appears in it as 127.0.0.1:PORT_.
	Out string
	Err string // a part of standard error
	// Changes lists the changes that the command must request, as the [Answer] function records
	// them, joined by "; ".
	Changes string
}

// Answer fills in a fake broker's response to req. It calls note to record any change that the
// request would make.
type Answer func(req kmsg.Request, resp kmsg.Response, note func(format string, args ...any))

// RunCases runs each case with a Broker of its own.
func RunCases(t *testing.T, c tool.Command, answer Answer, cases []Case) {
	t.Helper()
	for _, want := range cases {
		t.Run(want.Args, func(t *testing.T) {
			var mu sync.Mutex
			var changes []string
			addr := Broker(t, func(req kmsg.Request, resp kmsg.Response) {
				mu.Lock()
				defer mu.Unlock()
				answer(req, resp, func(format string, args ...any) { changes = append(changes, fmt.Sprintf(format, args...)) })
			})
			code, out, errs := Run(t, c, "", append(strings.Fields(want.Args), "--bootstrap-server", addr)...)
			out = regexp.MustCompile(` +\n`).ReplaceAllString(strings.ReplaceAll(out, addr, "127.0.0.1:PORT_"), "\n")
			if code != want.Code || out != want.Out || !strings.Contains(errs, want.Err) {
				t.Errorf("got exit code %d\n%s%s\nwant exit code %d\n%s%s", code, out, errs, want.Code, want.Out, want.Err)
			}
			mu.Lock()
			defer mu.Unlock()
			if got := strings.Join(changes, "; "); got != want.Changes {
				t.Errorf("the changes are %q, want %q", got, want.Changes)
			}
		})
	}
}
