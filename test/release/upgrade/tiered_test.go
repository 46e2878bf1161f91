package upgrade

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
)

// TestOldRecordsMoveToTieredStorage upgrades from a release without tiered storage, and enables
// tiering on the existing topics. All their records must then be served from the remote store. No
// remote record may be lost if the old release is started on the directories by mistake.
func TestOldRecordsMoveToTieredStorage(t *testing.T) {
	fromSomeReleases(t, withoutTiering, func(t *testing.T, old release) {
		current := kit.Binary(t)
		d := fill(startNode(t, old))
		node := d.nodes[0]
		tiering := append(tieringSettings(t.TempDir()), "remote.log.storage.system.enable=true")
		d.stop()
		node.Set(tiering...)
		d.start(current)
		d.moveToStore()
		d.verify("from the store")

		d.stop()
		err := node.RestartAs(t, old.binary)
		// Release 0.2.0 refuses the setting, and 0.1.0 ignores it.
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

// moveToStore turns tiered storage on for the topics that allow it, and waits until their records
// have left the disk.
func (d *data) moveToStore() {
	// Finish the open transactions, which would keep their segments from being uploaded.
	d.carryOn()
	for _, topic := range []string{"plain", "stamped", "transactions"} {
		d.tool("configs", "--alter --topic "+topic+" --add-config remote.storage.enable=true")
		d.seen = append(d.seen, "config "+topic+" remote.storage.enable=true DYNAMIC_TOPIC_CONFIG")
		d.awaitNothingLocal(topic)
	}
	slices.Sort(d.seen)
}

// TestRemoteRecordsOfAReleaseAreServed lets an old release upload records to the remote store. They
// must be readable after an upgrade.
func TestRemoteRecordsOfAReleaseAreServed(t *testing.T) {
	fromSomeReleases(t, withTiering, func(t *testing.T, old release) {
		d := fill(startNode(t, old))
		d.stop()
		d.nodes[0].Set(tieringSettings(t.TempDir())...)
		d.start(old.binary)
		d.moveToStore()
		d.nodes[0].Kill()
		d.start(kit.Binary(t))
		d.verify("after the upgrade")
	})
}

// elect reassigns partition 0 of a topic to the given replicas, and waits until the first of them
// is the leader.
func (s *site) elect(topic string, replicas ...int32) {
	s.t.Helper()
	admin := kadm.NewClient(s.connect())
	defer admin.Close()
	kit.Eventually(s.t, func() error {
		ctx := kit.Context(s.t)
		_, orderErr := admin.AlterPartitionAssignments(ctx, kadm.AlterPartitionAssignmentsReq{topic: {0: replicas}})
		_, electErr := admin.ElectLeaders(ctx, kadm.ElectPreferredReplica, kadm.TopicsSet{topic: {0: {}}})
		if state := s.tool("topics", "--describe --topic "+topic); !strings.Contains(state, fmt.Sprint("Leader: ", replicas[0])) {
			return errors.Join(orderErr, electErr, errors.New(state))
		}
		return nil
	})
}

// tieringSettings returns broker settings that move all records to the remote store without delay.
func tieringSettings(bucket string) []string {
	return []string{"remote.log.storage.url=" + bucket, "log.local.retention.bytes=0", "log.retention.check.interval.ms=100",
		"remote.log.manager.task.interval.ms=100", "rlmm.config.remote.log.metadata.topic.num.partitions=1"}
}

// awaitEnd waits until partition 0 of the topic has the wanted end offset.
func (s *site) awaitEnd(topic string, want int64) {
	s.t.Helper()
	kit.Eventually(s.t, func() error {
		got := kit.Tool(kit.Context(s.t), s.t, "", "get-offsets", s.command("--topic "+topic)...)
		if got.Stdout != fmt.Sprintf("%s:0:%d\n", topic, want) {
			return fmt.Errorf("got %q, want the offset %d", got.Stdout+got.Stderr, want)
		}
		return nil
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
