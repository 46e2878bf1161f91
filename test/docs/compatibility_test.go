package docs

import (
	"testing"

	"gregor/test/docs/page"
)

func TestCompatibilityPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/reference/compatibility.md")
	p.Broker()
	p.Run("api-versions", "Fetch(1): 0 to 18")
}
