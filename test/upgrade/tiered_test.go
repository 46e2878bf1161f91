package upgrade

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"gregor/test/kit"
)

// TestOldRecordsMoveToTieredStorage turns tiered storage on for the topics of a release, and has all their records served from the
// store. Then the operator goes back to that release by mistake, which must cost no remote record.
func TestOldRecordsMoveToTieredStorage(t *testing.T) {
	fromReleases(t, func(t *testing.T, old release) {
		current := kit.Binary(t)
		d := fill(startNode(t, old))
		node := d.nodes[0]
		tiering := []string{"remote.log.storage.url=" + t.TempDir(), "remote.log.storage.system.enable=true", "log.local.retention.bytes=0",
			"log.retention.check.interval.ms=100", "remote.log.manager.task.interval.ms=100", "rlmm.config.remote.log.metadata.topic.num.partitions=1"}
		d.stop()
		node.Set(tiering...)
		d.start(current)
		d.carryOn() // an open transaction would keep its segment from being copied
		for _, topic := range []string{"plain", "stamped", "transactions"} {
			d.tool("configs", "--alter --topic "+topic+" --add-config remote.storage.enable=true")
			d.seen = append(d.seen, "config "+topic+" remote.storage.enable=true DYNAMIC_TOPIC_CONFIG")
			d.awaitNothingLocal(topic)
		}
		slices.Sort(d.seen)
		d.verify("from the store")

		d.stop()
		err := node.RestartAs(t, old.binary)
		if !old.oldFormat && (err == nil || !strings.Contains(err.Error(), "tiered storage is not supported")) {
			t.Fatalf("the old version must refuse the store: %v", err)
		}
		if err != nil {
			node.Set("remote.log.storage.system.enable=false")
			d.start(old.binary)
		}
		d.stop()
		node.Set(tiering...)
		d.start(current)
		d.verify("after a start of the old version")
	})
}

// awaitNothingLocal waits until all records of a topic are only in the store.
func (s *site) awaitNothingLocal(topic string) {
	kit.Eventually(s.t, func() error {
		local := s.tool("get-offsets", "--topic "+topic+" --time earliest-local")
		if end := s.tool("get-offsets", "--topic "+topic); local != end {
			return fmt.Errorf("the local parts begin at\n%sand end at\n%s", local, end)
		}
		return nil
	})
}
