package docs

import (
	"testing"

	"gregor/test/docs/page"
)

func TestInstallPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/start/install.md")
	p.Run("gregor version")
	p.Broker()
	p.Run("--create")
	p.Sh("kafka-server-stop.sh --wait") // the next broker needs its port
	p.Start("kafka-server-start.sh").Serves()
	p.Run("gregor links")
	p.Sh("~/.local/bin/kafka-broker-api-versions --bootstrap-server localhost:9092", "Produce")
	p.Rest()
}
