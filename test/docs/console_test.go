package docs

import (
	"testing"

	"gregor/test/docs/page"
)

func TestConsolePage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/console.md", "curl")
	p.Start("gregor up").PrintsAsShown().Prints("Ctrl-C").Interrupt()
	p.Broker(p.Block("web.console=open"))
	p.Topic("orders", 1)

	// The tour names these pages, tabs and fields.
	for path, names := range map[string][]string{
		"/topics":                    {"orders", "Trash", "Rows contain", "Create topic", "Groups", "Transactions", "Refusals", "Security"},
		"/topic/records?name=orders": {"Produce", "Settings", "Delete records", "Offset or time", "Key is", "Contains text", "Value as"},
		"/brokers":                   {"Partitions", "Balance", "Decommission", "Reassignments", "Controllers"},
		"/users":                     {"ACLs", "Access", "Quotas"},
	} {
		p.Background("curl -fsS 'localhost:8092" + path + "'").Until(names...)
	}
}

func TestConsoleReferencePage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/reference/console.md", "curl")
	p.Broker(page.Block(t, "docs/operate/console.md", "web.console=open"))
	p.Topic("orders", 1, "first order", "second order")
	p.Await("export=json")
}
