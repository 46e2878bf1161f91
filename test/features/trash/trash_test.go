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
			c.Run("configs --alter --entity-type brokers --entity-default --add-config " + keepADay)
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
	c.Run("topics --create --topic orders --partitions 2 --config max.message.bytes=4321")
	c.Produce("orders", "a b c")
	var second kadm.Offsets
	second.Add(kadm.Offset{Topic: "orders", At: 1, LeaderEpoch: -1})
	_, err := c.Admin().DeleteRecords(kit.Context(t), second)
	kit.Must(c.T, err)
	kit.Must(c.T, c.Admin().CommitAllOffsets(kit.Context(t), "readers", second))
	c.Run("topics --delete --topic orders")
	c.Run("topics --create --topic orders --config cleanup.policy=compact")
	c.Produce("orders", "x")
	c.Fails("trash restore orders --execute", "already exists", "--as")
	c.Run("topics --delete --topic orders")
	kit.Must(c.T, c.Brokers[0].Stop())
	if c.controller != nil {
		c.controller.Kill()
		c.controller.Restart(t)
	}
	c.Brokers[0].Restart(t)

	c.Run("trash restore orders", "deleted last", "Nothing was changed")
	c.Run("trash empty", "Nothing was changed")
	c.Fails("trash restore orders --as __transaction_state --execute", "internal")
	c.Fails("trash restore orders --config retention.ms=soon --execute", "retention.ms")
	c.Run("trash restore orders --execute", "Restored topic orders with 1 partition")
	c.Run("trash restore orders --as old --config retention.ms=-1 --execute", "Restored topic old with 2 partitions")
	c.wantRecords("orders", "0:x")
	c.wantRecords("old", "1:b 2:c")
	c.Run("topics --describe --topic old", "max.message.bytes=4321", "retention.ms=-1")
	admin := c.Admin()
	kit.Eventually(t, func() error {
		offsets, err := admin.FetchOffsets(kit.Context(t), "readers")
		if len(offsets) != 1 || offsets["old"][0].At != 1 {
			return fmt.Errorf("the group has %v (%v), want only offset 1 of topic old", offsets, err)
		}
		return nil
	})

	c.Run("topics --delete --topic old,orders")
	c.Run("trash empty old --execute", "Removed 1 topic")
	c.Fails("trash restore old --execute", "has no topic")
	c.Run("trash list", "orders", "complete")
	c.Run("configs --alter --entity-type brokers --entity-default --add-config deleted.topic.retention.ms=1")
	c.awaitEmptyTrash()
}

func TestABrokerMissesTheDeletionOrTheRestore(t *testing.T) {
	t.Parallel()
	c := start(t, 3, nil, keepADay)
	c.Run("topics --create --topic t --replica-assignment 3:2:1")
	c.Run("topics --create --topic sole --replica-assignment 3")
	c.Produce("t", "a")
	c.Produce("sole", "s")
	kit.Must(c.T, c.Brokers[2].Stop())
	c.Produce("t", "b")
	c.Run("topics --delete --topic t,sole")
	kit.Must(c.T, c.Brokers[1].Stop())
	c.Run("trash restore t --as u --execute")
	c.Run("trash restore sole --as only --execute", "Start the brokers")
	c.Run("topics --create --topic t --replica-assignment 1:2:3")
	c.wantRecords("u", "0:a 1:b")
	c.Brokers[1].Restart(t)
	c.Brokers[2].Restart(t)
	c.AwaitWhole()
	c.Run("leader-election --election-type preferred --all-topic-partitions")
	c.wantRecords("u", "0:a 1:b 2:end")
	c.wantRecords("only", "0:s")
	c.wantRecords("t", "")
	c.awaitEmptyTrash()
}

func TestOnlyACompleteReplicaLeadsUnlessTheLossIsAccepted(t *testing.T) {
	t.Parallel()
	c := start(t, 2, []string{"unclean.leader.election.enable=true"}, keepADay)
	for _, topic := range []string{"waits", "lost", "left"} {
		c.Run("topics --create --replica-assignment 1:2 --topic " + topic)
		c.Produce(topic, "a")
	}
	kit.Must(c.T, c.Brokers[0].Stop())
	second := kit.Fixture{T: t, Addr: c.Brokers[1].Addr}
	second.Produce("waits", "b")
	second.Produce("lost", "b")
	second.Run("topics --delete --topic waits,lost,left")
	kit.Must(c.T, c.Brokers[1].Stop())
	for _, path := range c.strays(2) {
		if strings.HasPrefix(filepath.Base(path), "lost") {
			kit.Must(c.T, os.RemoveAll(path))
		}
	}
	c.Brokers[0].Restart(t)
	c.Run("trash restore waits --execute", "Start the brokers")
	c.Brokers[1].Restart(t)
	c.wantRecords("waits", "0:a 1:b")

	c.awaitTrash("the loss is known", func(list []trash.Topic) bool { return len(list[1].Incomplete) == 1 })
	c.Fails("trash restore lost --execute", "--accept-loss")
	c.Run("trash restore lost --accept-loss --execute", "Records are missing")
	c.wantRecords("lost", "0:a")
	c.AwaitWhole()

	kit.Must(c.T, c.Brokers[1].Stop())
	c.Run("cluster unregister --id 2")
	c.Fails("trash restore left --execute", "--accept-loss")
	c.Run("trash restore left --accept-loss --execute", "1 replica instead of 2")
	c.wantRecords("left", "0:a")
}

func TestTransactionsThatWereOpenAtTheDeletionEndAsTheirProducersSay(t *testing.T) {
	t.Parallel()
	c := start(t, 1, nil, keepADay, abortSoon)
	for topic, name := range map[string]string{"same": "same", "other": "renamed"} {
		c.Run("topics --create --topic " + topic)
		producers := map[string]*kgo.Client{}
		for _, id := range []string{"committed", "aborted", "committed-later", "aborted-later"} {
			producers[id] = c.Client(kgo.TransactionalID(topic+id), kgo.TransactionTimeout(10*time.Minute))
			kit.Must(c.T, producers[id].BeginTransaction())
			kit.Produce(t, producers[id], &kgo.Record{Topic: topic, Value: []byte(id)})
		}
		c.Run("topics --delete --topic " + topic)
		if name != topic {
			c.Run("topics --create --topic " + topic)
		}
		kit.Must(c.T, producers["committed"].EndTransaction(kit.Context(t), kgo.TryCommit))
		kit.Must(c.T, producers["aborted"].EndTransaction(kit.Context(t), kgo.TryAbort))
		c.Brokers[0].Kill()
		c.Brokers[0].Restart(t)
		c.Run("trash restore " + topic + " --execute --as " + name)
		if name != topic {
			c.wantRecords(name, "0:committed")
			if producers["committed-later"].EndTransaction(kit.Context(t), kgo.TryCommit) == nil {
				t.Error("a transaction commits whose records the restore has aborted")
			}
			continue
		}
		kit.Must(c.T, producers["committed-later"].EndTransaction(kit.Context(t), kgo.TryCommit))
		kit.Must(c.T, producers["aborted-later"].EndTransaction(kit.Context(t), kgo.TryAbort))
		c.wantRecords(name, "0:committed 2:committed-later")
	}
}

func TestTheTrashGivesWayToAFullDisk(t *testing.T) {
	t.Parallel()
	c := start(t, 2, nil, keepADay)
	c.Run("topics --create --topic both --replica-assignment 1:2")
	c.Run("topics --create --topic sole --replica-assignment 1")
	c.Produce("both", "a b")
	c.Produce("sole", "s")
	c.Run("topics --delete --topic both,sole")
	c.Run("configs --alter --broker 1 --add-config log.dirs.reserved.bytes=1000000000000000000")
	kit.AwaitText(t, c.Brokers[0].Log, "removing a deleted topic from the trash")
	c.awaitTrash("one copy of one topic is left", func(list []trash.Topic) bool { return len(list) == 1 && len(list[0].Keepers[0]) == 1 })
	c.Run("configs --alter --broker 1 --delete-config log.dirs.reserved.bytes")
	c.Run("trash restore both --execute")
	c.AwaitWhole()
	c.wantRecords("both", "0:a 1:b")
}

func TestABrokerLeavesOnlyIfAnotherHasConfirmedItsCopyOfTheTrash(t *testing.T) {
	t.Parallel()
	c := start(t, 2, nil, keepADay)
	c.Run("topics --create --topic seen --replica-assignment 1:2,2:1") // the second partition stays empty
	c.Run("topics --create --topic missed --replica-assignment 1:2 --config min.insync.replicas=2")
	c.Produce("seen", "a")
	c.Produce("missed", "b")
	c.Run("topics --delete --topic seen")
	c.awaitTrash("all copies are confirmed", func(list []trash.Topic) bool { return len(list) == 1 && len(list[0].Unconfirmed) == 0 })
	c.Brokers[1].Kill()
	c.Run("topics --delete --topic missed")
	c.Brokers[1].Restart(t)
	c.Fails("decommission --id 1 --execute", "deleted topic missed may be in the trash")
	c.Run("trash empty missed --execute")
	c.Run("decommission --id 1 --execute", "may be stopped")
}

func TestAShareGroupGoesOnWhereItWas(t *testing.T) {
	t.Parallel()
	c := start(t, 1, nil, keepADay, "share.coordinator.state.topic.replication.factor=1", "share.coordinator.state.topic.min.isr=1",
		"share.coordinator.state.topic.num.partitions=1")
	c.Run("topics --create --topic jobs")
	c.Run("configs --alter --group workers --add-config share.auto.offset.reset=earliest")
	c.Produce("jobs", "first")
	c.Run("console-share-consumer --group workers --topic jobs --max-messages 1", "first")
	c.Produce("jobs", "second")
	c.Run("topics --delete --topic jobs")
	c.Run("trash restore jobs --as old --execute")
	c.Run("console-share-consumer --group workers --topic old --max-messages 1", "second")
}

func TestEachCommandNeedsItsPermissionOnTheCluster(t *testing.T) {
	t.Parallel()
	c := startBrokers(t, 1, keepADay, "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"allow.everyone.if.no.acl.found=true")
	c.Run("topics --create --topic secret")
	c.Run("topics --create --topic other")
	c.Run("topics --delete --topic secret,other")
	c.Run("acls --add --allow-principal User:owner --operation All --topic hidden")
	c.Run("trash restore other --as hidden --execute")
	c.Fails("topics --describe --topic hidden", "does not exist")
	c.Run("acls --add --allow-principal User:ANONYMOUS --operation ClusterAction --operation Create --cluster")
	c.Fails("trash list", "needs Describe on the cluster")
	for _, err := range []error{
		trash.Restore(kit.Context(t), c.Client(), trash.Request{ID: [16]byte{1}, Name: "mine"}),
		trash.Empty(kit.Context(t), c.Client(), [16]byte{1}),
	} {
		if !errors.Is(err, kerr.ClusterAuthorizationFailed) {
			t.Errorf("a change of the trash gives %v, want %v", err, kerr.ClusterAuthorizationFailed)
		}
	}
}

func TestALogThatIsPutBackCountsAgain(t *testing.T) {
	t.Parallel()
	c := startBrokers(t, 1, keepADay)
	c.Run("topics --create --topic t")
	c.Produce("t", "a")
	c.Run("topics --delete --topic t")
	kit.Until(t, "the log is set aside", func() bool { return len(c.strays(1)) == 1 })
	move := func(from, to string, incomplete int) {
		kit.Must(c.T, c.Brokers[0].Stop())
		kit.Must(c.T, os.Rename(from, to))
		c.Brokers[0].Restart(t)
		c.awaitTrash("the move is known", func(list []trash.Topic) bool { return len(list[0].Incomplete) == incomplete })
	}
	home, away := c.strays(1)[0], filepath.Join(filepath.Dir(c.Brokers[0].Dir), "away")
	move(home, away, 1)
	move(away, home, 0)
	c.Run("trash restore t --execute")
	c.wantRecords("t", "0:a")
}

func TestAStreamsGroupCannotRestoreATopic(t *testing.T) {
	t.Parallel()
	c := startBrokers(t, 1)
	c.Run("topics --create --topic source")
	changelog := kmsg.TopicInfo{Topic: "changes", Configs: []kmsg.TopicInfoConfig{{Key: "remote.log.restore", Value: "any"}}}
	join := &kmsg.StreamsGroupHeartbeatRequest{
		Group: "g", MemberID: "m", RebalanceTimeoutMillis: 60000, ProcessID: new("p"),
		ActiveTasks: []kmsg.TaskIDs{}, StandbyTasks: []kmsg.TaskIDs{}, WarmupTasks: []kmsg.TaskIDs{},
		Topology: &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
			{SubtopologyID: "0", SourceTopics: []string{"source"}, StateChangelogTopics: []kmsg.TopicInfo{changelog}},
		}},
	}
	client := c.Client()
	kit.Until(t, "the group has tried to create its topic", func() bool {
		kadm.NewClient(client).FindGroupCoordinators(kit.Context(t), "g")
		_, err := join.RequestWith(kit.Context(t), client.Broker(1))
		kit.Must(c.T, err)
		return strings.Contains(c.Brokers[0].Log(), "cannot prepare the topics")
	})
	if log := c.Brokers[0].Log(); !strings.Contains(log, "a group cannot restore a topic") {
		t.Errorf("the setting has reached the controller:\n%s", log)
	}
}
