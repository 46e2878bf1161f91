package tool_test

import (
	"net"
	"os"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"gregor/internal/cli/tool"
	"gregor/internal/cli/tooltest"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Two requests are in flight when the server resets the connection. The client library fails them
// with different errors, but Explain must name the same cause for both.
func TestEveryRequestOnAResetConnectionIsExplained(t *testing.T) {
	const requests = 2
	cl, err := kgo.NewClient(kgo.SeedBrokers(tooltest.ResettingBroker(t, requests)), kgo.RequestRetries(0))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	failed := make(chan error, requests)
	for range requests {
		go func() {
			_, err := cl.SeedBrokers()[0].Request(t.Context(), kmsg.NewPtrMetadataRequest())
			failed <- err
		}()
	}
	for range requests {
		err := kit.Receive(t, "the end of a request", failed)
		if err == nil {
			t.Fatal("a request was answered, want it to fail")
		}
		if got := tool.Explain(err); !strings.HasPrefix(got, tool.BrokenOff) || !strings.Contains(got, err.Error()) {
			t.Errorf("got %q, want %q and then %q", got, tool.BrokenOff, err)
		}
	}
}

func TestOnlyASocketIsBrokenOff(t *testing.T) {
	for _, c := range []struct {
		err  error
		want bool
	}{
		{&net.OpError{Op: "write", Err: os.NewSyscallError("write", syscall.EPIPE)}, runtime.GOOS != "windows"}, // Winsock has no EPIPE
		{&net.OpError{Op: "write", Err: os.NewSyscallError("write", syscall.ECONNRESET)}, true},
		{&net.OpError{Op: "dial", Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}, false},
		{&os.PathError{Op: "write", Path: "/dev/stdout", Err: syscall.EPIPE}, false},
	} {
		if got := tool.IsBrokenOff(c.err); got != c.want {
			t.Errorf("%v: got %t, want %t", c.err, got, c.want)
		}
	}
}
