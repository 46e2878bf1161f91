package doctor

import (
	"strings"
	"testing"

	"gregor/internal/cli/tooltest"
	"gregor/internal/health"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// reporting starts a broker that is sound but for these problems.
func reporting(t *testing.T, problems ...health.Tally) string {
	return startBroker(t, startWeb(t, healthyPages), func(resp kmsg.Response) {
		if r, ok := resp.(*kmsg.DescribeClusterResponse); ok {
			health.Answer{Problems: problems}.Put(&r.UnknownTags)
		}
	})
}

func TestEveryKindIsAFinding(t *testing.T) {
	for _, d := range health.Kinds() {
		tally := health.Tally{Kind: d.Kind, Count: 1, Examples: []health.Example{{Subject: "orders-0", Detail: "the cause", AgeSeconds: 7200}}}
		found := judgeProblems(&facts{Brokers: []*broker{{ID: 3, Problems: []health.Tally{tally}}}})
		if len(found) != 1 || found[0].Advice != d.Advice || string(found[0].Severity) != string(d.Severity) {
			t.Fatalf("%s gives %+v", d.Kind, found)
		}
		if want := "broker 3, orders-0, for 2 hours: the cause"; found[0].Affected[0] != want {
			t.Errorf("%s affects %q, want %q", d.Kind, found[0].Affected, want)
		}
	}
}

func TestProblemOfANewerBroker(t *testing.T) {
	addr := reporting(t, health.Tally{
		Kind: "unheard_of", Severity: health.Error, Summary: "It is\x1b[2J new.", Count: 30, Examples: []health.Example{{Detail: "one\nline"}},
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
	expect(t, exitNotChecked, "problems not checked", addr, "--strict")
}
