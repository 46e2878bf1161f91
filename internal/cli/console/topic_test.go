package console

import (
	"context"
	"errors"
	"io"
	"net"
	"sync/atomic"
	"testing"

	"gregor/internal/cli/tool"
	"gregor/internal/cli/tooltest"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kgo"
)

// The server resets every connection, as a proxy does while its broker is down. The tool must keep
// retrying, and warn that the listener may require TLS or SASL. If the first connection ends with
// EOF instead, the warning comes later, but must still come.
func TestWaitForTopicExplainsResets(t *testing.T) {
	for _, closedFirst := range []bool{false, true} {
		var dialed atomic.Bool
		dial := func(ctx context.Context, network, address string) (net.Conn, error) {
			if first := !dialed.Swap(true); first && closedFirst {
				return nil, io.EOF
			}
			return new(net.Dialer).DialContext(ctx, network, address)
		}
		const want = "WARN Topic t is not available yet: The connection ended without an answer. The server has stopped or hangs, " +
			"or its listener requires TLS or SASL: check security.protocol in the --command-config file. Trying again.\n"
		if got := warningOfWait(t, kgo.SeedBrokers(tooltest.ResettingBroker(t, 1)), kgo.Dialer(dial)); got != want {
			t.Errorf("closed first: %t\ngot  %q\nwant %q", closedFirst, got, want)
		}
	}
}

// warningOfWait runs awaitTopic for topic "t" until it prints a warning. It then cancels the wait,
// and returns the warning.
func warningOfWait(t *testing.T, options ...kgo.Opt) string {
	t.Helper()
	cl, err := kgo.NewClient(append(options, kgo.RequestRetries(0))...)
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	var warnings kit.Buffer
	ended := make(chan error, 1)
	go func() {
		_, err := awaitTopic(ctx, cl, "t", false, tool.IO{Err: &warnings})
		ended <- err
	}()
	kit.AwaitText(t, warnings.String, "\n")
	interrupt()
	if err := kit.Receive(t, "the end of the wait", ended); !errors.Is(err, context.Canceled) {
		t.Errorf("the wait ended with %v, want it to go on until it is interrupted", err)
	}
	return warnings.String()
}
