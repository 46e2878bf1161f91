package mirror

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"gregor/internal/admin/balance/connect"
	"gregor/internal/metadata"
	"gregor/internal/mirror/operate"
	"gregor/internal/protocol/request"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// failOverInTransaction fails over while the transaction at offset 1 is open, which the source then
// commits.
func failOverInTransaction(t *testing.T, ofTarget ...string) (source, target *cluster) {
	source, target = following(t, "a", ofTarget...)
	producer := source.Client(kgo.TransactionalID("payments"))
	kit.Must(t, producer.BeginTransaction())
	kit.Produce(t, producer, kit.NewRecord("orders", "paid"))
	source.Produce("orders", "b")
	target.awaitEnd("orders", 3)
	target.Run("mirror failover dr --execute")
	kit.Must(t, producer.EndTransaction(kit.Context(t), kgo.TryCommit))
	source.wantRecords("orders", "0:a 1:paid 2:b")
	return source, target
}

func TestAReverseSetsAsideATransactionThatOnlyTheFormerSourceHasCommitted(t *testing.T) {
	t.Parallel()
	source, target := failOverInTransaction(t)
	source.commit("audit", "orders", 4)

	t.Log("the target finds the transaction although it must first verify its transaction index")
	node := target.Brokers[0]
	kit.Must(t, node.Stop())
	kit.Must(t, os.Remove(filepath.Join(node.Dir, "orders-0", "gregor-txn-checksums")))
	node.Restart(t)
	source.Await("mirror reverse dr --source " + target.Addr)

	source.Run("mirror reverse dr --execute --source "+target.Addr,
		"orders-0: 3 records from offset 1 on", "that were open at offset 3", "Set 3 records aside")
	source.awaitOffset("audit", "orders", 1)
	target.Produce("orders", "c")
	source.wantRecords("orders", "0:a 2:b 4:c")
}

// eagerlyTiered returns the settings of a broker that moves segments to a store without delay.
func eagerlyTiered(store string) []string {
	return []string{
		"remote.log.storage.url=file://" + store,
		"log.retention.check.interval.ms=100", "log.initial.task.delay.ms=0", "remote.log.manager.task.interval.ms=100",
	}
}

// tierBeyond writes to orders until its records up to an offset are only in the store.
func (c *cluster) tierBeyond(offset int) {
	c.T.Helper()
	c.Run("configs --alter --topic orders --add-config remote.storage.enable=true,local.retention.ms=1,segment.ms=1")
	kit.Eventually(c.T, func() error {
		c.Produce("orders", "more")
		var localStart int
		output := c.Run("get-offsets --topic orders --time earliest-local")
		if _, err := fmt.Sscanf(output, "orders:0:%d", &localStart); err != nil || localStart <= offset {
			return fmt.Errorf("offset %d is still on the disk: %s", offset, output)
		}
		return nil
	})
}

func TestAReverseFindsAnAbortedTransactionInTieredStorage(t *testing.T) {
	t.Parallel()
	source, target := failOverInTransaction(t, eagerlyTiered(t.TempDir())...)
	const abortMarker = 3
	target.tierBeyond(abortMarker)
	source.Run("mirror reverse dr --source "+target.Addr, "orders-0: 3 records from offset 1 on")
}

func TestAFailoverMovesBackAGroupThatTheNewCopyHasNotReached(t *testing.T) {
	t.Parallel()
	source, target := following(t, "a b c")
	target.Run("mirror failover dr --execute")
	source.Run("mirror reverse dr --execute --source " + target.Addr)
	// This is the state of a partition that a reverse has emptied, and that has not caught up yet.
	source.commit("audit", "orders", 10)
	source.commit("billing", "orders", 2)
	source.Run("mirror failover dr --execute")
	source.awaitOffset("audit", "orders", 3)
	source.awaitOffset("billing", "orders", 2)
}

func TestAnOldOffsetThatMovesToTheTrashDoesNotCountAsAUseOfItsGroup(t *testing.T) {
	t.Parallel()
	source, target := start(t, "deleted.topic.retention.ms=3600000"), start(t)
	source.Run("topics --create --topic orders")
	source.Run("topics --create --topic payments")
	source.Produce("orders", "a b c")
	target.follow(source)
	target.awaitEnd("orders", 3)
	target.Run("mirror failover dr --execute")
	source.commit("audit", "payments", 0)
	source.Run("mirror reverse dr --execute --source " + target.Addr)
	source.Run("topics --delete --topic payments")
	source.Await("trash list", "payments")
	target.commit("audit", "orders", 2)
	source.awaitOffset("audit", "orders", 2)
}

// interruptedAtGroups returns an operator whose command is interrupted when it first lists the
// groups.
func (c *cluster) interruptedAtGroups() (context.Context, *operate.Operator) {
	return c.interruptedAt(func(req kmsg.Request) bool { return req.Key() == kmsg.ListGroups.Int16() })
}

// interruptedAt returns an operator whose command ends before the first request that isLast picks.
func (c *cluster) interruptedAt(isLast func(kmsg.Request) bool) (context.Context, *operate.Operator) {
	ctx, interrupt := context.WithCancel(kit.Context(c.T))
	c.T.Cleanup(interrupt)
	brokers := connect.Through(c.Client())
	return ctx, &operate.Operator{Out: io.Discard, Client: func(broker int32) kmsg.Requestor {
		return request.Func(func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
			if isLast(req) {
				interrupt()
			}
			if ctx.Err() != nil {
				return nil, ctx.Err()
			}
			return brokers(broker).Request(ctx, req)
		})
	}}
}

// interruptReverse leaves the group audit beyond the cut, where it would skip the records that are
// copied there.
func interruptReverse(t *testing.T) (source, target *cluster) {
	source, target = following(t, "a")
	target.Run("mirror failover dr --execute")
	source.Produce("orders", "lost")
	source.commit("audit", "orders", 2)
	ctx, operator := source.interruptedAtGroups()
	if operator.Reverse(ctx, metadata.Mirror{Name: "dr", Source: target.Addr}, true) == nil {
		t.Fatal("the reverse was not interrupted")
	}
	return source, target
}

func TestAnInterruptedReverseCannotBeResumed(t *testing.T) {
	t.Parallel()
	source, target := interruptReverse(t)
	source.Fails("mirror resume dr", "the reverse of topic orders was interrupted. Repeat gregor mirror reverse")
	source.Fails("mirror promote dr --execute", "the reverse of topic orders was interrupted")
	source.Run("mirror reverse dr --execute --source " + target.Addr)
	source.awaitOffset("audit", "orders", 1)
}

func TestAnInterruptedReverseCannotBeResumedAfterAnInterruptedFailover(t *testing.T) {
	t.Parallel()
	source, target := interruptReverse(t)
	ctx, operator := source.interruptedAtGroups()
	if operator.Failover(ctx, operate.Takeover{Mirror: "dr", Execute: true}) == nil {
		t.Fatal("the failover was not interrupted")
	}
	source.Fails("mirror resume dr", "the reverse of topic orders was interrupted", "finish with gregor mirror failover")
	source.Fails("mirror reverse dr --execute --source "+target.Addr, "has stopped topic orders here", "finish that command first")
	source.Run("mirror failover dr --execute")
	source.awaitOffset("audit", "orders", 1)
}

// roundTrip returns two clusters after a failover and a fail back. The standby does not follow yet.
func roundTrip(t *testing.T) (main, standby *cluster) {
	main, standby = following(t, "a")
	standby.Run("mirror failover dr --execute")
	main.Run("mirror reverse dr --execute --source " + standby.Addr)
	main.Run("mirror promote dr --execute")
	return main, standby
}

// The first reverse is still in the operator's shell history.
func TestAReverseInTheWrongDirectionIsRefused(t *testing.T) {
	t.Parallel()
	main, standby := roundTrip(t)
	main.Produce("orders", "live")
	main.Fails("mirror reverse dr --execute --source "+standby.Addr, "Swap --bootstrap-server and --source")
	main.Produce("orders", "on")
	standby.Run("mirror reverse dr --execute --source " + main.Addr)
	standby.wantRecords("orders", "0:a 1:live 2:on")
}

// readShared reads the topic orders in the share group queue, until it has got the value last. It
// releases the value held, and accepts all others.
func (c *cluster) readShared(held, last string) (values []string) {
	c.T.Helper()
	consumer := c.Client(kgo.ShareGroup("queue"), kgo.ConsumeTopics("orders"))
	defer consumer.Close()
	ctx := kit.Context(c.T)
	for !slices.Contains(values, last) {
		kit.Must(c.T, ctx.Err())
		for _, r := range consumer.PollFetches(ctx).Records() {
			values = append(values, string(r.Value))
			if string(r.Value) == held {
				r.Ack(kgo.AckRelease)
			} else {
				r.Ack(kgo.AckAccept)
			}
		}
	}
	kit.Must(c.T, consumer.FlushAcks(ctx))
	return values
}

// The group's start offset is below the cut, but it has acknowledged records beyond the cut.
func TestAShareGroupGetsTheRecordsThatReplaceAcknowledgedOnes(t *testing.T) {
	t.Parallel()
	main, standby := following(t, "held")
	standby.Run("mirror failover dr --execute")
	main.Produce("orders", "lost")
	main.Run("configs --alter --entity-type groups --entity-name queue --add-config share.auto.offset.reset=earliest")
	main.readShared("held", "lost")
	standby.Produce("orders", "new last")
	main.Run("mirror reverse dr --execute --source " + standby.Addr)
	main.Run("mirror promote dr --execute")
	if got, want := main.readShared("", "last"), []string{"held", "new", "last"}; !slices.Equal(got, want) {
		t.Errorf("the share group gets %q, want %q", got, want)
	}
}

// The standby has removed the leader epochs that tell where it took over. Its log now starts beyond
// the end of the main site's.
func TestAReverseSaysThatItCannotCountTheLostRecords(t *testing.T) {
	t.Parallel()
	main, standby := following(t, "a")
	standby.Run("mirror failover dr --execute")
	main.Produce("orders", "lost")
	standby.Produce("orders", "b c d")
	standby.DeleteBelow("orders", 3)
	main.Run("mirror reverse dr --source "+standby.Addr, "That count may be too low", "took over partition orders-0")
}

func TestAShareGroupThatKeepsReadingAfterAReverseIsLeftAlone(t *testing.T) {
	t.Parallel()
	main, standby := following(t, "a")
	main.Run("configs --alter --entity-type groups --entity-name queue --add-config share.auto.offset.reset=earliest")
	consumer := main.Client(kgo.ShareGroup("queue"), kgo.ConsumeTopics("orders"))
	kit.Must(t, consumer.PollFetches(kit.Context(t)).Err())
	standby.Await("share-groups --describe --offsets --group queue", "orders")
	standby.Run("mirror failover dr --execute")
	main.Run("mirror reverse dr --execute --source " + standby.Addr)
	consumer.Close()
	main.Await("share-groups --describe --state --group queue", "Empty")

	standby.Produce("orders", "b c")
	standby.Await("share-groups --reset-offsets --to-latest --execute --topic orders --group queue")
	main.Run("mirror promote dr --execute", "The offsets of group queue are not copied")
}

func TestAShareGroupFromBeforeAReverseFollowsAgain(t *testing.T) {
	t.Parallel()
	main, standby := following(t, "a")
	main.Run("configs --alter --entity-type groups --entity-name queue --add-config share.auto.offset.reset=earliest")
	main.readShared("", "a")
	main.Await("share-groups --describe --state --group queue", "Empty")
	standby.Run("mirror failover dr --execute")
	main.Run("mirror reverse dr --execute --source " + standby.Addr)
	standby.Produce("orders", "b c")
	standby.Await("share-groups --reset-offsets --to-latest --execute --topic orders --group queue")
	main.Run("mirror promote dr --execute")
	main.Produce("orders", "d")
	if got, want := main.readShared("", "d"), []string{"d"}; !slices.Equal(got, want) {
		t.Errorf("the share group gets %q, want %q", got, want)
	}
}
