package docs

import (
	"testing"

	"gregor/test/docs/page"
)

func TestConsolePage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/console.md", "curl")
	p.Start("gregor up").Prints("Ctrl-C", "http://localhost:8092").Interrupt()
	p.Broker(p.Block("web.console=open"))
	p.Topic("orders", 1)
	p.Background("curl -fsS localhost:8092/topics").Until("orders")
}
