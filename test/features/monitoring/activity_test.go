package monitoring

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/test/kit"
)

// The broker's metrics must count request errors, rebalances and transactions. The subtests share
// one broker.
func TestMetricsOfWhatClientsDo(t *testing.T) {
	t.Parallel()
	n := node{kit.Start(t, kit.Options{Ours: true, Extra: []string{
		anyPort, "auto.create.topics.enable=false", "group.initial.rebalance.delay.ms=0",
		"transaction.abort.timed.out.transaction.cleanup.interval.ms=50",
		"offsets.topic.num.partitions=2", "transaction.state.log.num.partitions=2",
	}}), t}
	t.Run("errors", func(t *testing.T) { errorsAreCounted(node{n.Server, t}) })
	t.Run("groups", func(t *testing.T) { rebalancesAreCounted(node{n.Server, t}) })
	t.Run("transactions", func(t *testing.T) { transactionsAreCounted(node{n.Server, t}) })
}

func (n node) shows(patterns ...string) {
	n.t.Helper()
	await("/metrics", []node{n}, patterns...)
}

func errorsAreCounted(n node) {
	t := n.t
	kit.CreateTopic(t, n.Addr, "small", 1, "max.message.bytes", "100")
	errorsOf := func(request, name string, count int) string {
		return fmt.Sprintf(`^kafka_network_requestmetrics_errors_total\{request=%q,error=%q\} %d$`, request, name, count)
	}
	large := func() *kgo.Record { return &kgo.Record{Topic: "small", Value: make([]byte, 1000)} }
	uncompressed := kgo.ProducerBatchCompression(kgo.NoCompression())
	client := kit.Client(t, n.Addr, uncompressed)
	if client.ProduceSync(kit.Context(t), large()).FirstErr() == nil {
		t.Fatal("a record above max.message.bytes was accepted")
	}
	n.shows(errorsOf("Produce", "MESSAGE_TOO_LARGE", 1))
	unanswered := kit.Client(t, n.Addr, uncompressed, kgo.RequiredAcks(kgo.NoAck()), kgo.DisableIdempotentWrite())
	kit.Produce(t, unanswered, large())
	n.shows(errorsOf("Produce", "MESSAGE_TOO_LARGE", 2))

	beyond := kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"small": {0: kgo.NewOffset().At(99)}})
	kit.Client(t, n.Addr, beyond, kgo.ConsumeResetOffset(kgo.NoResetOffset())).PollFetches(kit.Context(t))
	n.shows(`errors_total\{request="Fetch",error="OFFSET_OUT_OF_RANGE"\} [1-9]`)

	deletion := kmsg.NewPtrDeleteTopicsRequest()
	deletion.Topics = []kmsg.DeleteTopicsRequestTopic{{Topic: new("a")}, {Topic: new("b")}}
	if _, err := deletion.RequestWith(kit.Context(t), client.SeedBrokers()[0]); err != nil {
		t.Fatal(err)
	}
	n.shows(errorsOf("DeleteTopics", "UNKNOWN_TOPIC_OR_PARTITION", 2))
}

func rebalancesAreCounted(n node) {
	t := n.t
	kit.CreateTopic(t, n.Addr, "read", 2)
	n.shows(`^gregor_group_rebalances_total\{type="classic"\} 0$`, `^gregor_group_rebalances_total\{type="consumer"\} 0$`)
	for groupType, options := range map[string][]kgo.Opt{"classic": nil, "consumer": {kgo.ServerSideBalancer()}} {
		member := kit.Client(t, n.Addr, append(options, kgo.ConsumerGroup(groupType), kgo.ConsumeTopics("read"))...)
		group := `\{consumergroup="` + groupType + `"`
		n.shows(`^kafka_consumergroup_members`+group+`\} 1$`, `^gregor_group_info`+group+`,type="`+groupType+`",state="Stable"\} 1$`)
		member.LeaveGroup()
		n.shows(`^kafka_consumergroup_members`+group+`\} 0$`,
			`^gregor_group_epoch`+group+`\} [2-9]$`, `_rebalances_total\{type="`+groupType+`"\} [2-9]$`)
	}
}

func transactionsAreCounted(n node) {
	t := n.t
	kit.CreateTopic(t, n.Addr, "written", 1)
	begin := func(id string, options ...kgo.Opt) *kgo.Client {
		producer := kit.Client(t, n.Addr, append(options, kgo.TransactionalID(id), kgo.RetryBackoffFn(func(int) time.Duration {
			return 10 * time.Millisecond
		}))...)
		if err := producer.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		kit.Produce(t, producer, &kgo.Record{Topic: "written"}, &kgo.Record{Topic: "written"})
		return producer
	}
	end := func(producer *kgo.Client, how kgo.TransactionEndTry) {
		if err := producer.EndTransaction(kit.Context(t), how); err != nil {
			t.Fatal(err)
		}
	}
	const heldBack = `kafka_cluster_partition_laststableoffsetlag{topic="written",partition="0"}`
	first := begin("a")
	n.shows(`^gregor_open_transactions 1$`, `^gregor_oldest_open_transaction_seconds [0.]*[1-9]`,
		`^\Q`+heldBack+`\E 2$`, `latetransactionscount 0$`)
	end(first, kgo.TryCommit)
	begin("b")
	end(begin("b"), kgo.TryAbort)
	end(begin("c"), kgo.TryCommit)

	// Simulate a producer that begins a transaction and then disappears.
	client := kit.Client(t, n.Addr)
	start := &kmsg.InitProducerIDRequest{TransactionalID: new("d"), TransactionTimeoutMillis: 1, ProducerID: -1, ProducerEpoch: -1}
	producer, err := start.RequestWith(kit.Context(t), client)
	if err != nil {
		t.Fatal(err)
	}
	add := &kmsg.AddOffsetsToTxnRequest{
		TransactionalID: "d", ProducerID: producer.ProducerID, ProducerEpoch: producer.ProducerEpoch, Group: "g",
	}
	if _, err := add.RequestWith(kit.Context(t), client); err != nil {
		t.Fatal(err)
	}

	n.shows(`outcome="committed"\} 2$`, `outcome="aborted"\} 1$`, `outcome="fenced"\} 1$`, `outcome="timed_out"\} 1$`,
		`^gregor_open_transactions 0$`, `^gregor_ending_transactions 0$`)
	kit.Until(t, "no offsets are held back", func() bool {
		return !strings.Contains(get(http.DefaultClient, n.url()+"/metrics"), heldBack)
	})
}
