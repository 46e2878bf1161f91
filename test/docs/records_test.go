package docs

import (
	"regexp"
	"strings"
	"testing"

	"gregor/test/docs/page"
)

func TestRecordsPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/applications/records.md")
	p.Broker()
	for _, search := range []struct{ command, want string }{
		{"--last 2", "PAID FAILED"},
		{"key ==", "NEW FAILED"},
		{"value.status", "FAILED"},
		{"contains", "PAID"},
		{"--from 2h", "NEW"},
		{"--offset", "PAID"},
	} {
		found := regexp.MustCompile(`NEW|PAID|FAILED`).FindAllString(p.Run(search.command).Output(), -1)
		if got := strings.Join(found, " "); got != search.want {
			t.Errorf("the search with %q has found %q, want %q", search.command, got, search.want)
		}
	}
	follower := p.Start("--follow").PrintsAsShown()
	p.Sh("echo later | gregor produce orders --key 5")
	follower.Prints("later").Interrupt()
	p.Sh(`gregor consume orders --last 1 --where 'key == 5 && key == "5"'`, "later")
}

func TestProducePage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/applications/produce.md")
	p.Broker()
	p.Rest()
	p.Sh(`gregor consume orders --where 'key == "b2"' --output json`, `"value":{"status":"PAID"}`, `"value":null`)
	p.Sh("gregor consume orders --from 25h --to 23h", "old order")
	p.Sh("gregor consume retries --output table", "a1", "FAILED", "source=shell")
}
