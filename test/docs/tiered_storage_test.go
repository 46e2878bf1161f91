package docs

import (
	"strconv"
	"testing"

	"gregor/test/docs/page"
	"gregor/test/kit"
)

func TestTieredStoragePage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/tiered-storage.md", "openssl")
	old := p.Start("up --tiered").Prints("Ctrl-C")
	offsets := p.Run("earliest-local")
	kit.Until(t, "the local part begins above offset 7,000", func() bool {
		start, err := strconv.Atoi(offsets.Again().Exits(0).Find(`events:0:(\d+)`))
		return err == nil && start > 7000
	})
	consumer := p.Run("console-consumer", "total of 1 messages")
	firstRecord := consumer.Find(`([A-Z]{1000})`)
	p.Run("tiered check", "found intact", "Missing segments: 0. Damaged: 0. Gaps: 0.")
	old.Interrupt()

	p.Sh("mkdir -p /etc/gregor && cp first.key first.pub /etc/gregor")
	p.Broker("remote.log.storage.url=file://"+p.Path("data-tiered"), p.Block("encryption.enabled"))
	p.Await("tiered restore", "MISSING", "events")
	p.Run("--execute", "This cluster now owns the prefix")
	p.Run("tiered generations", "Damaged objects: 0.")
	p.Run("--own-topics", "This cluster owns the prefix")
	p.Run("--delete-orphans", "Missing segments: 0.")
	consumer.Again().Exits(0).Prints(firstRecord)
}
