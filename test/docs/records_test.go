package docs

import (
	"testing"

	"gregor/test/docs/page"
)

func TestRecordsPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/applications/records.md")
	p.Broker()
	p.Env = append(p.Env, "GREGOR_BOOTSTRAP_SERVER="+p.Addr(9092))
	p.Run("--last 20", "PARTITION", "a1", "125.94")
	p.Run("--from 2h", `"key":"a1","value":{"status":"FAILED","amount":125.94}`)
	follower := p.Start("--follow")
	follower.Prints("FAILED")
	follower.Interrupt()
	p.Run("--reset-offsets", "billing")
	p.Run("produce retries", "Wrote 1 record to retries")
}
