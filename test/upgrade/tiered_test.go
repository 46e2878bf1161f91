package upgrade

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kgo"
)

// TestOldRecordsMoveToTieredStorage turns tiered storage on for the topics of a release, and has all their records served from the
// store. Then the operator goes back to that release by mistake, which must cost no remote record.
func TestOldRecordsMoveToTieredStorage(t *testing.T) {
	fromReleases(t, func(t *testing.T, old release) {
		current := kit.Binary(t)
		d := fill(startNode(t, old))
		node := d.nodes[0]
		tiering := append(tieringSettings(t), "remote.log.storage.system.enable=true")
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

// TestRollbackOfOneBrokerCostsNoRemoteRecords lets a release lead a tiered partition by mistake. It says that the log starts with its
// local records, and the next leader must not believe that.
func TestRollbackOfOneBrokerCostsNoRemoteRecords(t *testing.T) {
	fromReleases(t, func(t *testing.T, old release) {
		current := kit.Binary(t)
		s := startCluster(t, old, false)
		s.stop()
		tiering := tieringSettings(t)
		for _, n := range s.nodes {
			n.Set(tiering...)
		}
		s.start(current)
		s.tool("topics", "--create --topic events --replica-assignment 1:2:3 --config remote.storage.enable=true")
		producer := s.connect(kgo.DefaultProduceTopic("events"))
		kit.Produce(t, producer, kgo.StringRecord("remote"))
		s.awaitNothingLocal("events")
		leadPreferred := func(wantStart string) {
			t.Helper()
			kit.Eventually(t, func() error {
				kit.Tool(kit.Context(t), t, "", "leader-election", s.command("--election-type preferred --topic events --partition 0")...)
				if state := s.tool("topics", "--describe --topic events"); !strings.Contains(state, "Leader: 1") {
					return errors.New(state)
				}
				return nil
			})
			s.awaitStart("events", wantStart)
		}

		s.replace(s.nodes[0], old.binary)
		leadPreferred("1")
		kit.Produce(t, producer, kgo.StringRecord("local")) // the followers get the start with it
		must(t, s.nodes[0].Stop())
		s.awaitStart("events", "0")

		must(t, s.nodes[0].RestartAs(t, current))
		leadPreferred("0")
		if got := s.tool("console-consumer", "--topic events --partition 0 --offset 0 --max-messages 2"); got != "remote\nlocal\n" {
			t.Errorf("the topic has %q, want the remote record and the local one", got)
		}
	})
}

// tieringSettings move all records to a new store at once.
func tieringSettings(t *testing.T) []string {
	return []string{"remote.log.storage.url=" + t.TempDir(), "log.local.retention.bytes=0", "log.retention.check.interval.ms=100",
		"remote.log.manager.task.interval.ms=100", "rlmm.config.remote.log.metadata.topic.num.partitions=1"}
}

// awaitStart waits until the only partition of a topic starts at an offset.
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
