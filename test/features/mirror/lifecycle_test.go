package mirror

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"gregor/internal/admin/balance/connect"
	"gregor/internal/mirror/operate"
	"gregor/internal/protocol/request"
	"gregor/test/kit"
	"gregor/test/kit/zookeeper"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestAClusterFollowsTakesOverAndHandsBack(t *testing.T) {
	t.Parallel()
	replicated := append(slices.Clone(quick), "default.replication.factor=3", "min.insync.replicas=2")
	for name, zooKeeper := range map[string]func(*testing.T) string{
		"on controllers": func(*testing.T) string { return "" },
		"on ZooKeeper":   func(t *testing.T) string { return zookeeper.StartAny(t).Connect },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			target := of(t, kit.StartCluster(t, kit.ClusterOptions{Extra: replicated, ZooKeeper: zooKeeper(t)}).Nodes...)
			source := start(t, "log.retention.ms=-1")
			followChanges(t, source, target)
			promote(source, target)
			failBack(source, target)
		})
	}
}

func followChanges(t *testing.T, source, target *cluster) {
	source.Run("topics --create --topic orders --config max.message.bytes=4321")
	source.Produce("orders", "a b c")
	source.commit("billing", "orders", 2)
	target.follow(source)
	target.follow(source)
	target.wantRecords("orders", "0:a 1:b 2:c")
	target.Run("topics --describe --topic orders", "ReplicationFactor: 3", "retention.ms=-1", "max.message.bytes=4321")
	if commit := target.awaitOffset("billing", "orders", 2); commit.LeaderEpoch != -1 || commit.Metadata != "note" {
		t.Errorf("the copied commit is %+v, want no leader epoch and the source's metadata", commit)
	}

	source.Run("topics --create --topic later")
	source.Produce("later", "x")
	source.Run("topics --alter --topic orders --partitions 2")
	source.Run("configs --alter --topic orders --add-config retention.ms=86400000 --delete-config max.message.bytes")
	target.awaitEnd("later", 1)
	target.awaitEnd("orders", 3, 0)
	target.Await("topics --describe --topic orders", "retention.ms=86400000", "max.message.bytes=1048588")
}

func promote(source, target *cluster) {
	source.Produce("orders", "d")
	source.commit("billing", "orders", 4)
	target.Run("mirror promote dr", "Nothing was changed")
	target.Run("mirror promote dr --execute", "Opened 2 topics with 3 partitions")
	target.Run("mirror promote dr --execute", "are open")
	target.awaitOffset("billing", "orders", 4)
	target.Produce("orders", "e")
	target.wantRecords("orders", "0:a 1:b 2:c 3:d 4:e")
}

func failBack(source, target *cluster) {
	source.Produce("orders", "forgotten producer")
	source.commit("billing", "orders", 6)
	target.commit("billing", "orders", 5)
	source.Run("mirror reverse dr --source "+target.Addr, "2 records", "Nothing was changed")
	source.wantRecords("orders", "0:a 1:b 2:c 3:d 4:forgotten 5:producer")
	source.Run("mirror reverse dr --execute --source "+target.Addr, "Set 2 records aside")
	source.Run("mirror reverse dr --execute --source " + target.Addr)
	source.wantRecords("orders", "0:a 1:b 2:c 3:d 4:e")
	source.Run("mirror promote dr --execute")
	source.awaitOffset("billing", "orders", 5)
	source.Produce("orders", "f")
	source.wantRecords("orders", "0:a 1:b 2:c 3:d 4:e 5:f")

	target.Run("mirror reverse dr --execute --source "+source.Addr, "has 0 records that the other one lacks")
	target.wantRecords("orders", "0:a 1:b 2:c 3:d 4:e 5:f")
}

func TestACopyIsReadOnly(t *testing.T) {
	t.Parallel()
	source, target := following(t, "a b")
	refused := func() {
		t.Helper()
		refusal := target.Client().ProduceSync(kit.Context(t), kit.NewRecord("orders", "x")).FirstErr()
		if !errors.Is(refusal, kerr.PolicyViolation) {
			t.Errorf("a producer gets %v, want POLICY_VIOLATION", refusal)
		}
		var first kadm.Offsets
		first.Add(kadm.Offset{Topic: "orders", At: 1})
		deleted, err := target.Admin().DeleteRecords(kit.Context(t), first)
		if err = errors.Join(err, deleted.Error()); !errors.Is(err, kerr.PolicyViolation) {
			t.Errorf("DeleteRecords gets %v, want POLICY_VIOLATION", err)
		}
		target.Fails("topics --alter --topic orders --partitions 2", "Add the partitions at the source")
		target.Fails("mirror delete dr", "orders is not open")
	}
	refused()
	kit.AwaitMatch(t, target.Brokers[0].Log, "reason=read_only_copy topic=orders")
	target.Run("mirror pause dr")
	target.Run("mirror pause dr")
	source.Produce("orders", "c")
	refused()

	t.Log("the tools for settings neither open the topic nor remove the mirror")
	_, err := target.Try(0, "configs --alter --topic orders --delete-config gregor.mirror")
	if err == nil {
		t.Error("kafka-configs has deleted the topic's state")
	}
	kit.MustGet(target.Admin().AlterTopicConfigsState(kit.Context(t), nil, "orders"))
	kit.MustGet(target.Admin().AlterBrokerConfigsState(kit.Context(t), nil))
	target.Brokers[0].Kill()
	target.Brokers[0].Restart(t)
	refused()
	target.awaitTopic("orders", "is paused", func(state string, got []partition) bool { return state == "paused" && got[0].End == 2 })
	target.Run("mirror resume dr")
	target.wantRecords("orders", "0:a 1:b 2:c")
}

func TestAPromotionWaitsForAQuietSource(t *testing.T) {
	t.Parallel()
	source, target := following(t, "a")
	producer := source.Client(kgo.TransactionalID("payments"))
	kit.Must(t, producer.BeginTransaction())
	kit.Produce(t, producer, kit.NewRecord("orders", "b"))
	target.Fails("mirror promote dr --execute", "open transactions in partition orders-0")
	kit.Must(t, producer.EndTransaction(kit.Context(t), kgo.TryCommit))

	stop, stopped := make(chan struct{}), make(chan int)
	go func() {
		client, end := source.Client(), 3
		for {
			select {
			case <-stop:
				stopped <- end
				return
			default:
				if client.ProduceSync(kit.Context(t), kit.NewRecord("orders", "more")).FirstErr() == nil {
					end++
				}
			}
		}
	}()
	_, err := target.Try(1, "mirror promote dr --execute", "still grows")
	close(stop)
	end := <-stopped
	kit.Must(t, err)
	target.awaitEnd("orders", end)

	source.Brokers[0].Kill()
	target.Fails("mirror promote dr --execute", "gregor mirror failover")
	target.Run("mirror status", "following")
}

func TestAFailoverAbortsTransactionsAndForgetsTheProducersOfTheSource(t *testing.T) {
	t.Parallel()
	source, target := start(t), start(t)
	// Both clusters count their producers from 0, and both producers write with sequence number 0.
	target.Run("topics --create --topic own")
	resident := target.Client()
	kit.Produce(t, resident, kit.NewRecord("own", "x"))
	source.Run("topics --create --topic orders")
	source.Produce("orders", "a")
	producer := source.Client(kgo.TransactionalID("payments"))
	kit.Must(t, producer.BeginTransaction())
	kit.Produce(t, producer, kit.NewRecord("orders", "undecided"))
	target.follow(source)
	target.awaitEnd("orders", 2)
	target.Run("mirror pause dr")
	source.Produce("orders", "lost")
	source.commit("billing", "orders", 3)
	source.Brokers[0].Kill()

	target.Run("mirror failover dr", "Nothing was changed")
	target.Run("mirror failover dr --execute", "last known lag", "Transactions that were open in partition orders-0 are aborted")
	kit.Produce(t, resident, kit.NewRecord("orders", "b"))
	target.wantRecords("orders", "0:a 3:b")
	target.Brokers[0].Kill()
	target.Brokers[0].Restart(t)
	kit.Produce(t, resident, kit.NewRecord("orders", "c"))
	target.wantRecords("orders", "0:a 3:b 4:c")

	target.Fails("mirror resume dr", "gregor mirror reverse")
	target.Run("mirror delete dr", "Its topics stay")
	target.Run("mirror delete dr", "no mirror dr")
	if output := target.Run("mirror status --json"); strings.Join(strings.Fields(output), "") != `{"mirrors":[]}` {
		t.Errorf("the status without mirrors is %s", output)
	}
	target.wantRecords("orders", "0:a 3:b 4:c")
}

func TestOffsetsAreCopiedUntilTheGroupIsUsedOnTheTarget(t *testing.T) {
	t.Parallel()
	source, target := following(t, "a b c")
	for group, offset := range map[string]int64{"start": 0, "ahead": 99, "moved": 1} {
		source.commit(group, "orders", offset)
	}
	target.awaitOffset("start", "orders", 0)
	target.awaitOffset("ahead", "orders", 3)
	target.awaitOffset("moved", "orders", 1)

	target.commit("moved", "orders", 2)
	source.commit("moved", "orders", 3)
	source.commit("start", "orders", 1)
	target.Run("mirror promote dr --execute")
	target.awaitOffset("start", "orders", 1)
	target.awaitOffset("moved", "orders", 2)
}

func TestTopicsCanMoveOneByOne(t *testing.T) {
	t.Parallel()
	source, target := start(t), start(t)
	for _, topic := range []string{"orders", "payments", "orders-archive"} {
		source.Run("topics --create --topic " + topic)
		source.Produce(topic, "a")
	}
	target.Run("mirror create dr --topics orders|payments --source "+source.Addr, "2 topics")
	target.Run("mirror promote dr --topics orders --execute", "Opened 1 topic")
	target.Produce("orders", "b")
	source.Produce("payments", "b")
	target.awaitEnd("payments", 2)

	target.Run("mirror update dr --topics orders.*|payments --rate 1MB")
	target.awaitEnd("orders-archive", 1)
	target.Run("mirror status dr", "976.6 KiB/s")
	target.wantRecords("orders", "0:a 1:b")
}

func TestAMirrorOfAMirrorFollowsThroughAPromotion(t *testing.T) {
	t.Parallel()
	first, second := following(t, "a")
	third := start(t)
	third.follow(second)
	first.Produce("orders", "b")
	first.commit("billing", "orders", 2)
	third.awaitEnd("orders", 2)
	third.awaitOffset("billing", "orders", 2)
	second.Run("mirror promote dr --execute")
	second.Produce("orders", "c")
	third.awaitEnd("orders", 3)
	third.Run("mirror promote dr --execute")
	third.Produce("orders", "d")
	third.wantRecords("orders", "0:a 1:b 2:c 3:d")
}

func TestSlipsAreRefusedWithTheirCause(t *testing.T) {
	t.Parallel()
	source, target := following(t, "a")
	from := " --source " + source.Addr
	for line, cause := range map[string]string{
		"mirror create --topics .*" + from:                                               "name of the mirror is missing",
		"mirror create a.b --topics .*" + from:                                           "letters, digits",
		"mirror create two --topics a.txt b.txt" + from:                                  "in quotes",
		"mirror create two --topics (" + from:                                            "is not valid",
		"mirror create two --topics .* --rate fast" + from:                               "not a rate",
		"mirror create two --topics .* --source-config missing" + from:                   "missing",
		"mirror create two --topics .* --source nowhere":                                 "nowhere",
		"mirror create two --topics .* --source " + target.Addr:                          "this cluster itself",
		fmt.Sprint("mirror create two --topics .* --source localhost:", kit.FreePort(t)): "was not created",
		"mirror create dr --topics other" + from:                                         "gregor mirror update",
		"mirror update dr":                                                               "nothing to change",
		"mirror promote rd --execute":                                                    "no mirror rd",
		"mirror failover rd --execute":                                                   "no mirror rd",
		"mirror failover dr --topics= --execute":                                         "",
		"mirror failover dr --execute --dry-run":                                         "dry-run",
		"mirror failover dr --topics ordres --execute":                                   "no topic that matches",
		"mirror pause rd":                                                                "no mirror rd",
		"mirror status rd":                                                               "no mirror rd",
		"mirror reverse dr --execute" + from:                                             "Send the command to the former source",
	} {
		if _, err := target.Try(1, line, cause); err != nil {
			t.Error(err)
		}
	}
	source.Fails("mirror failover dr --execute", "must name the target")
	source.Fails("mirror reverse dr --execute --source "+target.Addr, "promote the mirror there first")
	if output := target.Run("mirror status"); strings.Contains(output, "two") {
		t.Errorf("a refused mirror exists:\n%s", output)
	}
	target.awaitEnd("orders", 1)
	source.Produce("orders", "b")
}

func TestAMirrorThatGetsATopicDuringItsDeletionGoesOn(t *testing.T) {
	t.Parallel()
	source, target := start(t), start(t)
	target.follow(source)
	brokers := connect.Through(target.Client())
	copyFirstTopic := sync.OnceFunc(func() {
		source.Run("topics --create --topic orders")
		target.awaitEnd("orders", 0)
	})
	operator := operate.Operator{Out: io.Discard, Client: func(broker int32) kmsg.Requestor {
		return request.Func(func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
			if _, isChange := req.(*kmsg.IncrementalAlterConfigsRequest); isChange {
				copyFirstTopic()
			}
			return brokers(broker).Request(ctx, req)
		})
	}}
	if err := operator.Delete(kit.Context(t), "dr"); !errors.Is(err, kerr.PolicyViolation) {
		t.Errorf("the deletion gives %v, want POLICY_VIOLATION", err)
	}
	source.Run("topics --create --topic payments")
	target.awaitEnd("payments", 0)
}

func TestACopyThatNoLongerMatchesIsPromotedWhole(t *testing.T) {
	t.Parallel()
	source, target := following(t, "a")
	target.Run("mirror update dr --exclude orders")
	source.Run("topics --alter --topic orders --partitions 2")
	source.commit("billing", "orders", 1)
	target.Run("mirror promote dr --execute", "Opened 1 topic with 2 partitions")
	target.awaitOffset("billing", "orders", 1)
}

func TestAnEmptyPartitionIsPromotedAfterANewLeaderEpoch(t *testing.T) {
	t.Parallel()
	source := start(t)
	source.Run("topics --create --topic orders")
	target := of(t, kit.StartCluster(t, kit.ClusterOptions{Extra: append(slices.Clone(quick), "default.replication.factor=3")}).Nodes...)
	target.follow(source)
	admin := target.Admin()
	leader := kit.MustGet(admin.ListTopics(kit.Context(t), "orders"))["orders"].Partitions[0].Leader
	for _, replicas := range [][]int32{{leader, leader%3 + 1}, {leader}} {
		target.awaitEnd("orders", 0)
		moves := kadm.AlterPartitionAssignmentsReq{"orders": {0: replicas}}
		kit.Must(t, kit.MustGet(admin.AlterPartitionAssignments(kit.Context(t), moves)).Error())
	}
	target.Run("mirror promote dr --execute", "Opened 1 topic")
}

// An operator may pause a mirror because the source is getting harmful records. The failover is
// interrupted after its first change.
func TestAFailoverDoesNotEndAPauseBeforeTheTopicsHaveStopped(t *testing.T) {
	t.Parallel()
	source, target := following(t, "a")
	target.Run("mirror pause dr")
	source.Produce("orders", "harmful")
	var changes atomic.Int32
	ctx, operator := target.interruptedAt(func(req kmsg.Request) bool {
		return req.Key() == kmsg.IncrementalAlterConfigs.Int16() && changes.Add(1) > 1
	})
	if operator.Failover(ctx, operate.Takeover{Mirror: "dr", Execute: true}) == nil {
		t.Fatal("the failover was not interrupted")
	}
	target.awaitTopic("orders", "has stopped", func(state string, _ []partition) bool { return state == "stopped" })
	target.Run("mirror failover dr --execute")
	target.wantRecords("orders", "0:a")
}
