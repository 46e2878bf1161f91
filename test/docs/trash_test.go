package docs

import (
	"testing"

	"gregor/test/docs/page"
)

func TestTrashPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/trash.md")
	p.Broker()
	p.Topic("orders", 2)
	p.Before("trash list")
	p.Run("trash list", "orders", "complete")
	p.Run("trash restore", "Restored topic orders with 2 partitions")
	p.Run("trash empty", "The trash is empty")
}
