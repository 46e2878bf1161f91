package docs

import (
	"testing"

	"gregor/test/docs/page"
)

func TestBackupPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/backup.md", "openssl")
	p.Broker(page.QuickGroups)
	p.Topic("orders", 1, "tea", "milk")
	p.Sh("kafka-console-consumer.sh --bootstrap-server localhost:9092 --topic orders --group billing --from-beginning --max-messages 1")
	p.Run("backup prune")
	p.Run("--as orders-old")
	p.Sh("gregor consume orders-old --bootstrap-server localhost:9092", "tea", "milk")

	p.Sh("cp config/server.properties new.properties")
	p.Node("new.properties", "log.dirs=/tmp/new", "listeners=PLAINTEXT://localhost:9095",
		"advertised.listeners=PLAINTEXT://localhost:9095").Serves()
	p.Rest()
	p.Sh("kafka-console-consumer.sh --bootstrap-server localhost:9095 --topic orders --group billing --max-messages 1", "milk")
}
