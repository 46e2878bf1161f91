package console

import (
	"context"
	"io"
	"strings"
	"testing"

	"gregor"
	"gregor/internal/cli/tool"
	"gregor/test/kit"
)

// Like Kafka's consumer, the tool waits for a nonexistent partition, but it also prints a warning.
func TestConsumerWarnsAboutAMissingPartition(t *testing.T) {
	broker, err := gregor.Start(t.Context(), gregor.Config{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = broker.Close() })
	const warning = "WARN Topic t has no partition 7 yet: it has 1, counted from 0. Waiting for it.\n"
	const total = "Processed a total of 0 messages\n"
	consume := func(ctx context.Context, out io.Writer, args ...string) int {
		args = append(args, "--bootstrap-server", broker.Addr(), "--topic", "t")
		return ConsumerCommand().Exec(ctx, args, tool.IO{In: strings.NewReader(""), Out: out, Err: out})
	}
	var missing kit.Buffer
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	ended := make(chan int, 1)
	go func() { ended <- consume(ctx, &missing, "--partition", "7") }()
	kit.AwaitText(t, missing.String, warning)
	interrupt()
	kit.Receive(t, "the end of the consumer", ended)
	if got := missing.String(); !strings.HasSuffix(got, warning+total) {
		t.Errorf("partition 7: got %q, want %q at the end", got, warning+total)
	}
	for _, partition := range []string{"0", "7"} {
		var out kit.Buffer
		code := consume(t.Context(), &out, "--partition", partition, "--timeout-ms", "300")
		got := out.String()
		if code != 0 || !strings.HasSuffix(got, total) || partition == "0" && strings.Contains(got, "partition") {
			t.Errorf("partition %s with a timeout: exit code %d, %q; want 0 and %q", partition, code, got, total)
		}
	}
}
