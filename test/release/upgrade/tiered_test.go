package upgrade

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// TestOldRecordsMoveToTieredStorage upgrades from a release without tiered storage, and enables
// tiering on the existing topics. All their records must then be served from the remote store. A
// mistaken rollback to the old release must not lose any remote record.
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
// must be readable after an upgrade, and again after a rollback.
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
		d.stop()
		d.start(old.binary)
		d.verify("after the rollback")
	})
}

// TestRollbackCostsNoRemoteRecords rolls the leader of a tiered partition back to an old release
// without tiered storage. That leader reports its first local offset as the log start offset. The
// remote records must survive:
//   - A follower that runs the current version must not adopt that start offset.
//   - A follower that runs the old release must correct its start offset when it is upgraded again.
func TestRollbackCostsNoRemoteRecords(t *testing.T) {
	fromSomeReleases(t, withoutTiering, func(t *testing.T, old release) {
		current := kit.Binary(t)
		s := startCluster(t, old, false)
		s.stop()
		tiering := tieringSettings(t.TempDir())
		for _, n := range s.nodes {
			n.Set(tiering...)
		}
		// This follower keeps its local segments, so its local log starts before the leader's.
		s.nodes[1].Set("log.local.retention.bytes=-2")
		s.start(current)
		s.tool("topics", "--create --topic events --replica-assignment 1:2:3 --config remote.storage.enable=true")
		producer := s.connect(kgo.DefaultProduceTopic("events"))
		kit.Produce(t, producer, kgo.StringRecord("remote"))
		s.awaitNothingLocal("events")
		kit.Until(t, "the followers know of the copy", func() bool {
			return hasFile(s.nodes[1], "events-0/gregor-remote-part", "true") && hasFile(s.nodes[2], "events-0/gregor-remote-part", "true")
		})

		s.replace(s.nodes[0], old.binary)
		s.replace(s.nodes[1], old.binary)
		s.elect("events", 1, 2, 3)
		s.awaitStart("events", "1")
		// When the followers fetch this record, they also receive the leader's wrong log start
		// offset.
		kit.Produce(t, producer, kgo.StringRecord("local"))
		s.replace(s.nodes[1], current)
		s.replace(s.nodes[0], current)

		for _, replicas := range [][]int32{{2, 3, 1}, {3, 1, 2}, {1, 2, 3}} {
			s.elect("events", replicas...)
			s.awaitStart("events", "0")
		}
		if got := s.tool("console-consumer", "--topic events --partition 0 --offset 0 --max-messages 2"); got != "remote\nlocal\n" {
			t.Errorf("the topic has %q, want the remote record and the local one", got)
		}
	})
}

// TestReplicaOfAReleaseLearnsOfTheRemoteRecords rolls two brokers back to a release without tiered
// storage, and moves the only replica of a tiered partition from one to the other. After an
// upgrade, the new replica must find the records in the remote store.
func TestReplicaOfAReleaseLearnsOfTheRemoteRecords(t *testing.T) {
	kit.SoakOnly(t)
	fromSomeReleases(t, withoutTiering, func(t *testing.T, old release) {
		current := kit.Binary(t)
		s := startCluster(t, old, false)
		s.stop()
		tiering := tieringSettings(t.TempDir())
		for _, n := range s.nodes {
			n.Set(tiering...)
		}
		s.start(current)
		s.tool("topics", "--create --topic events --replica-assignment 1 --config remote.storage.enable=true")
		producer := s.connect(kgo.DefaultProduceTopic("events"))
		kit.Produce(t, producer, kgo.StringRecord("remote"))
		s.awaitNothingLocal("events")

		s.replace(s.nodes[0], old.binary)
		s.replace(s.nodes[1], old.binary)
		kit.Produce(t, producer, kgo.StringRecord("local"))
		s.elect("events", 2)
		s.awaitStart("events", "1")
		s.replace(s.nodes[1], current)
		s.awaitStart("events", "0")
		if got := s.tool("console-consumer", "--topic events --partition 0 --offset 0 --max-messages 2"); got != "remote\nlocal\n" {
			t.Errorf("the topic has %q, want the remote record and the local one", got)
		}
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

// awaitStart waits until partition 0 of the topic has the given log start offset.
func (s *site) awaitStart(topic, offset string) {
	s.t.Helper()
	kit.Eventually(s.t, func() error {
		got := kit.Tool(kit.Context(s.t), s.t, "", "get-offsets", s.command("--time earliest --topic "+topic)...)
		if got.Stdout != topic+":0:"+offset+"\n" {
			return fmt.Errorf("got %q, want the start %s", got.Stdout+got.Stderr, offset)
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
