package doctor

import (
	"strings"
	"testing"

	"gregor/internal/base/health"
	"gregor/internal/cli/tooltest"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// reporting starts a fake broker that reports the given problems and is otherwise healthy.
func reporting(t *testing.T, problems ...health.Tally) string {
	return startBroker(t, startWeb(t, healthyPages), func(resp kmsg.Response) {
		if r, ok := resp.(*kmsg.DescribeClusterResponse); ok {
			health.Answer{Problems: problems}.Put(&r.UnknownTags)
		}
	})
}

func TestProblemOfANewerBrokerIsReported(t *testing.T) {
	addr := reporting(t, health.Tally{
		Kind: "unheard_of", Severity: health.Error, Summary: "It is\x1b[2J new.",
		Count: 30, Examples: []health.Example{{Detail: "one\nline"}},
	})
	code, out, _ := tooltest.Run(t, Command(), "", "--bootstrap-server", addr, "--interval-ms", "1")
	if code != exitError || !strings.Contains(out, "30 in all") || strings.Contains(out, "\x1b") || strings.Contains(out, "\nline") {
		t.Errorf("exit code %d\n%q", code, out)
	}
}

func TestBrokerThatReportsNothingIsNotCalledSound(t *testing.T) {
	addr := startBroker(t, startWeb(t, healthyPages), func(resp kmsg.Response) {
		if r, ok := resp.(*kmsg.DescribeClusterResponse); ok {
			r.UnknownTags = kmsg.Tags{}
		}
	})
	expect(t, exitNotChecked, "problems not checked, refusals not checked", addr, "--strict")
}
