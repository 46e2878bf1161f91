package docs

import (
	"testing"

	"gregor/test/docs/page"
)

// TestUpgradePage follows docs/operate/upgrade.md with one version of the program. It restarts a
// node, and raises the cluster's feature levels. test/release/upgrade takes the same steps with
// released versions.
func TestUpgradePage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/upgrade.md")
	p.Sh(`for id in 1 2 3; do
		kafka-storage.sh format --config config/kraft/server$id.properties --cluster-id MkU3OEVBNTcwNTJENDM2Qg --release-version 4.3
	done`)
	nodes := p.Cluster()
	p.Topic("orders", 3, "tea")
	p.Replace("gregor doctor", "gregor doctor --interval-ms 100")
	p.Await("doctor")
	p.Run("server-stop")
	nodes[0].Exits(0)
	p.Run("grep", "version="+releaseNumber())
	p.Await("doctor")
	p.Sh("kafka-console-consumer.sh --bootstrap-server localhost:9092 --topic orders --from-beginning --max-messages 1", "tea")

	features := p.Run("describe", "FinalizedVersionLevel: 4.3-IV0")
	p.Run("upgrade --feature")
	features.Again().Until("FinalizedVersionLevel: 4.4-IV2")
}
