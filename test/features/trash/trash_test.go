package trash

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gregor/internal/metadata/trash"
	"gregor/test/kit"
	"gregor/test/kit/zookeeper"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestADeletedTopicComesBackWithAllThatItHad(t *testing.T) {
	t.Parallel()
	for name, begin := range map[string]func(*testing.T, string) *cluster{
		"set in the broker":     func(t *testing.T, audit string) *cluster { return start(t, 1, nil, keepADay, audit) },
		"set in the controller": func(t *testing.T, audit string) *cluster { return start(t, 1, []string{keepADay}, audit) },
		"set at run time on ZooKeeper": func(t *testing.T, audit string) *cluster {
			c := startBrokers(t, 1, audit, "zookeeper.connect="+zookeeper.StartAny(t).Connect)
			c.run("configs --alter --entity-type brokers --entity-default --add-config " + keepADay)
			return c
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			audit := filepath.Join(t.TempDir(), "audit.log")
			deleteAndRestore(t, begin(t, "audit.log.file="+audit))
			kit.AwaitText(t, func() string {
				text, _ := os.ReadFile(audit)
				return string(text)
			}, `"trash":"restore"`, `"deleted_as":"orders"`, `"trash":"empty"`)
		})
	}
}

func deleteAndRestore(t *testing.T, c *cluster) {
	c.run("topics --create --topic orders --partitions 2 --config max.message.bytes=4321")
	c.produce("orders", "a b c")
	var second kadm.Offsets
	second.Add(kadm.Offset{Topic: "orders", At: 1, LeaderEpoch: -1})
	_, err := c.admin().DeleteRecords(kit.Context(t), second)
	c.must(err)
	c.must(c.admin().CommitAllOffsets(kit.Context(t), "readers", second))
	c.run("topics --delete --topic orders")
	c.run("topics --create --topic orders --config cleanup.policy=compact")
	c.produce("orders", "x")
	c.ends(1, "trash restore orders --execute", "already exists", "--as")
	c.run("topics --delete --topic orders")
	c.must(c.brokers[0].Stop())
	if c.controller != nil {
		c.controller.Kill()
		c.controller.Restart(t)
	}
	c.brokers[0].Restart(t)

	c.run("trash restore orders", "deleted last", "Nothing was changed")
	c.run("trash empty", "Nothing was changed")
	c.ends(1, "trash restore orders --as __transaction_state --execute", "internal")
	c.ends(1, "trash restore orders --config retention.ms=soon --execute", "retention.ms")
	c.run("trash restore orders --execute", "Restored topic orders with 1 partition")
	c.run("trash restore orders --as old --config retention.ms=-1 --execute", "Restored topic old with 2 partitions")
	c.wantRecords("orders", "0:x")
	c.wantRecords("old", "1:b 2:c")
	c.run("topics --describe --topic old", "max.message.bytes=4321", "retention.ms=-1")
	admin := c.admin()
	kit.Eventually(t, func() error {
		offsets, err := admin.FetchOffsets(kit.Context(t), "readers")
		if len(offsets) != 1 || offsets["old"][0].At != 1 {
			return fmt.Errorf("the group has %v (%v), want only offset 1 of topic old", offsets, err)
		}
		return nil
	})

	c.run("topics --delete --topic old,orders")
	c.run("trash empty old --execute", "Removed 1 topic")
	c.ends(1, "trash restore old --execute", "has no topic")
	c.run("trash list", "orders", "complete")
	c.run("configs --alter --entity-type brokers --entity-default --add-config deleted.topic.retention.ms=1")
	c.awaitEmptyTrash()
}

func TestABrokerMissesTheDeletionOrTheRestore(t *testing.T) {
	t.Parallel()
	c := start(t, 3, nil, keepADay)
	c.run("topics --create --topic t --replica-assignment 3:2:1")
	c.run("topics --create --topic sole --replica-assignment 3")
	c.produce("t", "a")
	c.produce("sole", "s")
	c.must(c.brokers[2].Stop())
	c.produce("t", "b")
	c.run("topics --delete --topic t,sole")
	c.must(c.brokers[1].Stop())
	c.run("trash restore t --as u --execute")
	c.run("trash restore sole --as only --execute", "Start the brokers")
	c.run("topics --create --topic t --replica-assignment 1:2:3")
	c.wantRecords("u", "0:a 1:b")
	c.brokers[1].Restart(t)
	c.brokers[2].Restart(t)
	c.awaitWhole()
	c.run("leader-election --election-type preferred --all-topic-partitions")
	c.wantRecords("u", "0:a 1:b 2:end")
	c.wantRecords("only", "0:s")
	c.wantRecords("t", "")
	c.awaitEmptyTrash()
}

func TestOnlyACompleteReplicaLeadsUnlessTheLossIsAccepted(t *testing.T) {
	t.Parallel()
	c := start(t, 2, []string{"unclean.leader.election.enable=true"}, keepADay)
	for _, topic := range []string{"waits", "lost", "left"} {
		c.run("topics --create --replica-assignment 1:2 --topic " + topic)
		c.produce(topic, "a")
	}
	c.must(c.brokers[0].Stop())
	second := &cluster{t: t, brokers: c.brokers[1:]}
	second.produce("waits", "b")
	second.produce("lost", "b")
	second.run("topics --delete --topic waits,lost,left")
	c.must(c.brokers[1].Stop())
	for _, path := range c.strays(2) {
		if strings.HasPrefix(filepath.Base(path), "lost") {
			c.must(os.RemoveAll(path))
		}
	}
	c.brokers[0].Restart(t)
	c.run("trash restore waits --execute", "Start the brokers")
	c.brokers[1].Restart(t)
	c.wantRecords("waits", "0:a 1:b")

	c.awaitTrash("the loss is known", func(list []trash.Topic) bool { return len(list[1].Incomplete) == 1 })
	c.ends(1, "trash restore lost --execute", "--accept-loss")
	c.run("trash restore lost --accept-loss --execute", "Records are missing")
	c.wantRecords("lost", "0:a")
	c.awaitWhole()

	c.must(c.brokers[1].Stop())
	c.run("cluster unregister --id 2")
	c.ends(1, "trash restore left --execute", "--accept-loss")
	c.run("trash restore left --accept-loss --execute", "1 replica instead of 2")
	c.wantRecords("left", "0:a")
}

func TestTransactionsThatWereOpenAtTheDeletionEndAsTheirProducersSay(t *testing.T) {
	t.Parallel()
	c := start(t, 1, nil, keepADay, abortSoon)
	for topic, name := range map[string]string{"same": "same", "other": "renamed"} {
		c.run("topics --create --topic " + topic)
		producers := map[string]*kgo.Client{}
		for _, id := range []string{"committed", "aborted", "committed-later", "aborted-later"} {
			producers[id] = c.client(kgo.TransactionalID(topic+id), kgo.TransactionTimeout(10*time.Minute))
			c.must(producers[id].BeginTransaction())
			kit.Produce(t, producers[id], &kgo.Record{Topic: topic, Value: []byte(id)})
		}
		c.run("topics --delete --topic " + topic)
		if name != topic {
			c.run("topics --create --topic " + topic)
		}
		c.must(producers["committed"].EndTransaction(kit.Context(t), kgo.TryCommit))
		c.must(producers["aborted"].EndTransaction(kit.Context(t), kgo.TryAbort))
		c.brokers[0].Kill()
		c.brokers[0].Restart(t)
		c.run("trash restore " + topic + " --execute --as " + name)
		if name != topic {
			c.wantRecords(name, "0:committed")
			if producers["committed-later"].EndTransaction(kit.Context(t), kgo.TryCommit) == nil {
				t.Error("a transaction commits whose records the restore has aborted")
			}
			continue
		}
		c.must(producers["committed-later"].EndTransaction(kit.Context(t), kgo.TryCommit))
		c.must(producers["aborted-later"].EndTransaction(kit.Context(t), kgo.TryAbort))
		c.wantRecords(name, "0:committed 2:committed-later")
	}
}

func TestTheTrashGivesWayToAFullDisk(t *testing.T) {
	t.Parallel()
	c := start(t, 2, nil, keepADay)
	c.run("topics --create --topic both --replica-assignment 1:2")
	c.run("topics --create --topic sole --replica-assignment 1")
	c.produce("both", "a b")
	c.produce("sole", "s")
	c.run("topics --delete --topic both,sole")
	c.run("configs --alter --broker 1 --add-config log.dirs.reserved.bytes=1000000000000000000")
	kit.AwaitText(t, c.brokers[0].Log, "removing a deleted topic from the trash")
	c.awaitTrash("one copy of one topic is left", func(list []trash.Topic) bool { return len(list) == 1 && len(list[0].Keepers[0]) == 1 })
	c.run("configs --alter --broker 1 --delete-config log.dirs.reserved.bytes")
	c.run("trash restore both --execute")
	c.awaitWhole()
	c.wantRecords("both", "0:a 1:b")
}

func TestABrokerLeavesOnlyIfAnotherHasConfirmedItsCopyOfTheTrash(t *testing.T) {
	t.Parallel()
	c := start(t, 2, nil, keepADay)
	c.run("topics --create --topic seen --replica-assignment 1:2,2:1") // the second partition stays empty
	c.run("topics --create --topic missed --replica-assignment 1:2 --config min.insync.replicas=2")
	c.produce("seen", "a")
	c.produce("missed", "b")
	c.run("topics --delete --topic seen")
	c.awaitTrash("all copies are confirmed", func(list []trash.Topic) bool { return len(list) == 1 && len(list[0].Unconfirmed) == 0 })
	c.brokers[1].Kill()
	c.run("topics --delete --topic missed")
	c.brokers[1].Restart(t)
	c.ends(1, "decommission --id 1 --execute", "deleted topic missed may be in the trash")
	c.run("trash empty missed --execute")
	c.run("decommission --id 1 --execute", "may be stopped")
}

func TestAShareGroupGoesOnWhereItWas(t *testing.T) {
	t.Parallel()
	c := start(t, 1, nil, keepADay, "share.coordinator.state.topic.replication.factor=1", "share.coordinator.state.topic.min.isr=1",
		"share.coordinator.state.topic.num.partitions=1")
	c.run("topics --create --topic jobs")
	c.run("configs --alter --group workers --add-config share.auto.offset.reset=earliest")
	c.produce("jobs", "first")
	c.run("console-share-consumer --group workers --topic jobs --max-messages 1", "first")
	c.produce("jobs", "second")
	c.run("topics --delete --topic jobs")
	c.run("trash restore jobs --as old --execute")
	c.run("console-share-consumer --group workers --topic old --max-messages 1", "second")
}

func TestEachCommandNeedsItsPermissionOnTheCluster(t *testing.T) {
	t.Parallel()
	c := startBrokers(t, 1, keepADay, "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"allow.everyone.if.no.acl.found=true")
	c.run("topics --create --topic secret")
	c.run("topics --create --topic other")
	c.run("topics --delete --topic secret,other")
	c.run("acls --add --allow-principal User:owner --operation All --topic hidden")
	c.run("trash restore other --as hidden --execute")
	c.ends(1, "topics --describe --topic hidden", "does not exist")
	c.run("acls --add --allow-principal User:ANONYMOUS --operation ClusterAction --operation Create --cluster")
	c.ends(1, "trash list", "needs Describe on the cluster")
	for _, err := range []error{
		trash.Restore(kit.Context(t), c.client(), trash.Request{ID: [16]byte{1}, Name: "mine"}),
		trash.Empty(kit.Context(t), c.client(), [16]byte{1}),
	} {
		if !errors.Is(err, kerr.ClusterAuthorizationFailed) {
			t.Errorf("a change of the trash gives %v, want %v", err, kerr.ClusterAuthorizationFailed)
		}
	}
}

func TestALogThatIsPutBackCountsAgain(t *testing.T) {
	t.Parallel()
	c := startBrokers(t, 1, keepADay)
	c.run("topics --create --topic t")
	c.produce("t", "a")
	c.run("topics --delete --topic t")
	kit.Until(t, "the log is set aside", func() bool { return len(c.strays(1)) == 1 })
	move := func(from, to string, incomplete int) {
		c.must(c.brokers[0].Stop())
		c.must(os.Rename(from, to))
		c.brokers[0].Restart(t)
		c.awaitTrash("the move is known", func(list []trash.Topic) bool { return len(list[0].Incomplete) == incomplete })
	}
	home, away := c.strays(1)[0], filepath.Join(filepath.Dir(c.brokers[0].Dir), "away")
	move(home, away, 1)
	move(away, home, 0)
	c.run("trash restore t --execute")
	c.wantRecords("t", "0:a")
}

func TestAStreamsGroupCannotRestoreATopic(t *testing.T) {
	t.Parallel()
	c := startBrokers(t, 1)
	c.run("topics --create --topic source")
	changelog := kmsg.TopicInfo{Topic: "changes", Configs: []kmsg.TopicInfoConfig{{Key: "remote.log.restore", Value: "any"}}}
	join := &kmsg.StreamsGroupHeartbeatRequest{
		Group: "g", MemberID: "m", RebalanceTimeoutMillis: 60000, ProcessID: new("p"),
		ActiveTasks: []kmsg.TaskIDs{}, StandbyTasks: []kmsg.TaskIDs{}, WarmupTasks: []kmsg.TaskIDs{},
		Topology: &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
			{SubtopologyID: "0", SourceTopics: []string{"source"}, StateChangelogTopics: []kmsg.TopicInfo{changelog}},
		}},
	}
	client := c.client()
	kit.Until(t, "the group has tried to create its topic", func() bool {
		kadm.NewClient(client).FindGroupCoordinators(kit.Context(t), "g")
		_, err := join.RequestWith(kit.Context(t), client.Broker(1))
		c.must(err)
		return strings.Contains(c.brokers[0].Log(), "cannot prepare the topics")
	})
	if log := c.brokers[0].Log(); !strings.Contains(log, "a group cannot restore a topic") {
		t.Errorf("the setting has reached the controller:\n%s", log)
	}
}
