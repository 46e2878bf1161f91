package kit

import (
	"fmt"
	"os"
	"runtime"
	"strings"
	"testing"
)

// ending is a fake testing.TB that records how a test has ended.
type ending struct {
	testing.TB
	how string
}

func (e *ending) Fatalf(format string, args ...any) { e.end("failed: "+format, args) }
func (e *ending) Skipf(format string, args ...any)  { e.end("skipped: "+format, args) }

func (e *ending) end(format string, args []any) {
	e.how = fmt.Sprintf(format, args...)
	runtime.Goexit()
}

func TestAMissingProgramFailsOnlyACompleteRun(t *testing.T) {
	present := MustGet(os.Executable())
	for _, c := range []struct{ complete, program, want string }{
		{"", present, "went on"},
		{"1", present, "went on"},
		{"", "no-such-program", "skipped: the test needs the program no-such-program"},
		{"1", "no-such-program", "failed: GREGOR_COMPLETE is set, but the test cannot run: it needs the program no-such-program"},
	} {
		t.Setenv("GREGOR_COMPLETE", c.complete)
		test := &ending{TB: t, how: "went on"}
		done := make(chan struct{})
		go func() {
			defer close(done)
			Needs(test, present, c.program)
		}()
		<-done
		if !strings.HasPrefix(test.how, c.want) {
			t.Errorf("with GREGOR_COMPLETE=%s and the program %s: got %q, want %q", c.complete, c.program, test.how, c.want)
		}
	}
}
