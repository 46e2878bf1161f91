package cli_test

import (
	"context"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/cli"
	"gregor/internal/cli/tool"
	"gregor/internal/cli/tooltest"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// commandLine splits line into arguments, and adds --bootstrap-server and --command-config. The
// latter names a temporary file that contains settings.
func commandLine(t *testing.T, line, addr, settings string) []string {
	config := filepath.Join(tooltest.WriteFiles(t, map[string]string{"config": settings}), "config")
	return append(strings.Fields(line), "--bootstrap-server", addr, "--command-config", config)
}

func TestProducersAndConsumersReportAWrongPassword(t *testing.T) {
	t.Parallel()
	const settings = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n" +
		`sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="u" password="p";`
	addr := tooltest.Broker(t, func(_ kmsg.Request, resp kmsg.Response) {
		if r, ok := resp.(*kmsg.SASLAuthenticateResponse); ok {
			r.ErrorCode = kerr.SaslAuthenticationFailed.Code
		}
	})
	for _, c := range []struct {
		line   string
		prints string
	}{
		{"console-consumer --include t.*", "sasl.jaas.config"},
		{"consumer-perf-test --topic t --num-records 1 --timeout 600000", "sasl.jaas.config"},
		{"share-consumer-perf-test --topic t --num-records 1 --timeout 600000", "sasl.jaas.config"},
		{"producer-perf-test --topic t --num-records 1 --record-size 1 --throughput -1", "sasl.jaas.config"},
		{"verifiable-consumer --topic t --group-id g", "sasl.jaas.config"},
		{"verifiable-producer --topic t --max-messages 1", "errors.SaslAuthenticationException"},
	} {
		t.Run(strings.Fields(c.line)[0], func(t *testing.T) {
			t.Parallel()
			var out kit.Buffer
			code := cli.Execute(kit.Context(t), commandLine(t, c.line, addr, settings), tool.IO{Out: &out, Err: &out}, cli.Commands())
			if code != 1 || !strings.Contains(out.String(), c.prints) {
				t.Errorf("got exit code %d and\n%s\nwant 1 and %q", code, out.String(), c.prints)
			}
		})
	}
}

// The broker closes the connection during the TLS handshake. Its listener may not use TLS, or it
// may just be shutting down. So the tools warn about security.protocol, but keep retrying.
func TestVerifiableToolsWarnAndWaitWhenConnectionsAreClosed(t *testing.T) {
	t.Parallel()
	addr := startBrokerWithGroups(t)
	for _, line := range []string{"verifiable-consumer --topic t --group-id g", "verifiable-producer --topic t --max-messages 1"} {
		ctx, interrupt := context.WithCancel(t.Context())
		argv := commandLine(t, line, addr, "security.protocol=SSL")
		var out, errs kit.Buffer
		ended := make(chan int, 1)
		go func() { ended <- cli.Execute(ctx, argv, tool.IO{Out: &out, Err: &errs}, cli.Commands()) }()
		kit.AwaitText(t, errs.String, "security.protocol")
		interrupt()
		if code := <-ended; code != tool.Interrupted {
			t.Errorf("%s has ended with code %d, want it to wait", line, code)
		}
	}
}
