package docs

import (
	"testing"

	"gregor/test/docs/page"
)

// TestUpgradePage follows docs/operate/upgrade.md. It raises a cluster's feature levels, makes a backup,
// and restores it to undo the deletion of a topic. test/release/upgrade takes the same steps with
// released versions.
func TestUpgradePage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/upgrade.md")
	p.Sh(`for id in 1 2 3; do
		kafka-storage.sh format --config config/kraft/server$id.properties --cluster-id MkU3OEVBNTcwNTJENDM2Qg --release-version 4.3
	done`)
	p.Cluster()
	p.Topic("orders", 1, "tea")
	features := p.Run("describe", "FinalizedVersionLevel: 4.3-IV0")
	p.Run("server-stop", "server1.properties")
	p.Run("-daemon")
	p.Sh(page.Block(t, "docs/operate/cluster.md", "--under-replicated-partitions"))
	p.Run("upgrade --feature")
	features.Again().Until("FinalizedVersionLevel: 4.4-IV2")

	stop := p.Run("server-stop", "server1.properties", "server2.properties", "server3.properties")
	p.Run("mkdir backup")
	p.Cluster()
	p.Run("gregor check")
	p.Sh("kafka-topics.sh --bootstrap-server localhost:9092 --delete --topic orders")

	stop.Again().Exits(0)
	p.Run("mkdir replaced")
	p.Cluster()
	p.Sh("kafka-console-consumer.sh --bootstrap-server localhost:9092 --topic orders --from-beginning --max-messages 1", "tea")
}
