package docs

import (
	"testing"

	"gregor/test/docs/page"
)

func TestToolsPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/tools.md")
	p.Broker("log.dirs=/var/lib/gregor")
	p.Topic("orders", 1, "a", "b")
	p.Topic("billing-totals-changelog", 1)
	p.Run("application-reset", "Topic: orders Partition: 0 Offset: 0", "[billing-totals-changelog]")
	p.Run("metadata-shell", "billing-totals-changelog\norders\n")
	p.Run("GetOffsetShell", "orders:0:2")

	// According to docs/tools.md, kafka-run-class.sh runs the tool that corresponds to a Java class
	// name. Check that this also works with --dry-run and with -daemon.
	p.Sh("kafka-run-class.sh kafka.tools.StreamsResetter --bootstrap-servers localhost:9092 --application-id billing --dry-run", "Dry run")
	p.Sh("kafka-run-class.sh -daemon -name list -loggc kafka.admin.TopicCommand --bootstrap-server localhost:9092 --list")
	p.Background("cat logs/list.out").Until("billing-totals-changelog\norders\n")
}
