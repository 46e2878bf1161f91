package docs

import (
	"strings"
	"testing"

	"gregor/test/docs/page"
)

func TestDeletionProtectionPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/deletion-protection.md")
	p.Broker("log.retention.hours=8760")
	p.Topic("ledger", 1)
	p.Run("deletion.protection=true")
	deletion := p.Start("--delete").Exits(1)
	p.Start("retention.ms=60000").Exits(1)
	const at = " --bootstrap-server localhost:9092 "
	p.Background("gregor configs" + at + "--alter --broker-defaults --add-config log.retention.ms=2592000000").Exits(1).
		Prints("instead of 31536000000")
	p.Write("offsets.json", `{"version":1,"partitions":[{"topic":"ledger","partition":0,"offset":-1}]}`)
	trim := p.Background("gregor delete-records" + at + "--offset-json-file offsets.json").Exits(1).Prints("To lift the protection")

	p.Sh(strings.Replace(deletion.Find(`run: (.*=false)`), "HOST:PORT", "localhost:9092", 1))
	trim.Again().Exits(0).Prints("low_watermark")
	p.Rest()
	deletion.Again().Exits(0)
}
