package node

import (
	"sync/atomic"
	"testing"
	"time"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// The wall clock jumps. That must not expire the broker's session, a group member or an open
// transaction. New timestamps must use the new time.
func TestStepOfTheWallClockEndsNoSession(t *testing.T) {
	t.Parallel()
	var ahead atomic.Int64
	wall := func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
	n, err := Start(kit.Context(t), Options{Now: wall, Config: values(t, map[string]string{
		"listeners": "PLAINTEXT://127.0.0.1:0", "log.dirs": t.TempDir(), "group.initial.rebalance.delay.ms": "0",
		"offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1",
		"transaction.abort.timed.out.transaction.cleanup.interval.ms": "1",
	})})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { stop(t, n) })
	ctx, admin := kit.Context(t), kit.Client(t, n.Addr(""))
	makeTopic(t, admin, 2, 1, "t")
	producer := kit.Client(t, n.Addr(""), kgo.TransactionalID("app"), kgo.TransactionTimeout(10*time.Minute), kgo.DefaultProduceTopic("t"))
	begin := func() {
		t.Helper()
		if err := producer.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		if err := producer.ProduceSync(ctx, kgo.StringRecord("x")).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	begin()
	member := kit.Client(t, n.Addr(""), kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"), kgo.DisableAutoCommit())
	if err := member.PollFetches(ctx).Err(); err != nil {
		t.Fatal(err)
	}
	leaderEpoch := n.Image().Partition("t", 0).LeaderEpoch

	ahead.Store(int64(2 * time.Hour))
	makeTopic(t, admin, 1, 1, "after")
	if err := member.CommitUncommittedOffsets(ctx); err != nil {
		t.Errorf("the member cannot commit: %v", err)
	}
	if err := producer.EndTransaction(ctx, kgo.TryCommit); err != nil {
		t.Fatalf("the transaction cannot commit: %v", err)
	}
	if got := n.Image().Partition("t", 0).LeaderEpoch; got != leaderEpoch {
		t.Errorf("the partition has leader epoch %d, want %d as before", got, leaderEpoch)
	}
	beganMs := wall().UnixMilli()
	begin()
	described, err := kadm.NewClient(admin).DescribeTransactions(ctx, "app")
	if err != nil {
		t.Fatal(err)
	}
	if got, nowMs := described["app"].StartTimestamp, wall().UnixMilli(); got < beganMs || got > nowMs {
		t.Errorf("the next transaction started at %d, want %d to %d", got, beganMs, nowMs)
	}
}
