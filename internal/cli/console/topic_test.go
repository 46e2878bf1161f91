package console

import (
	"context"
	"errors"
	"testing"

	"gregor/internal/cli/tool"
	"gregor/internal/cli/tooltest"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kgo"
)

// A proxy whose broker is away also resets connections, so the tool goes on waiting. But it says that a login may be missing.
func TestWaitForTopicExplainsResets(t *testing.T) {
	cl, err := kgo.NewClient(kgo.SeedBrokers(tooltest.ResettingBroker(t, 1)), kgo.RequestRetries(0))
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
	const want = "WARN Topic t is not available yet: The server closed the connection without an answer. It has stopped, " +
		"or its listener requires TLS or SASL: check security.protocol in the --command-config file. Trying again.\n"
	if got := warnings.String(); got != want {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}
