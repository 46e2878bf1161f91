package interop

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	batches "gregor/internal/protocol/record"
	"gregor/test/kit"
)

// countedWorkload produces and fetches with single requests, so that no retry changes a count. It
// has good and refused batches, a duplicate, and an aborted and an open transaction.
func (m *measuredCluster) countedWorkload(t *testing.T) {
	c := kit.Dial(t, m.addr)
	cl := kit.Client(t, m.addr, kgo.TransactionalID("counted"), kgo.TransactionTimeout(10*time.Minute))
	topics := []string{"plain", "keyless", "large", "repeated", "beyond", "transactional"}
	for _, topic := range topics {
		kit.CreateTopic(t, m.addr, topic, 2, "cleanup.policy", "compact", "max.message.bytes", "1000")
	}
	m.awaitLeaders(t, topics...)
	key := []byte("k")
	for size := range 5 {
		produceCounted(c, "plain", key, size, batches.BuilderOptions{})
		produceCounted(c, "repeated", key, 1, batches.BuilderOptions{Producer: &batches.Producer{ID: 900}})
	}
	produceCounted(c, "keyless", nil, 1, batches.BuilderOptions{})
	produceCounted(c, "large", key, 1000, batches.BuilderOptions{})
	produceCounted(c, "missing", key, 1, batches.BuilderOptions{})

	id, epoch, err := cl.ProducerID(kit.Context(t))
	kit.Must(t, err)
	beginCounted(t, c, id, epoch)
	first := &batches.Producer{ID: id, Epoch: epoch}
	produceCounted(c, "transactional", key, 1, batches.BuilderOptions{Transactional: true, Producer: first})
	c.Ask(3, &kmsg.EndTxnRequest{TransactionalID: "counted", ProducerID: id, ProducerEpoch: epoch})
	beginCounted(t, c, id, epoch)
	next := &batches.Producer{ID: id, Epoch: epoch, BaseSequence: 3}
	produceCounted(c, "transactional", key, 1, batches.BuilderOptions{Transactional: true, Producer: next})

	for topic, offset := range map[string]int64{"plain": 3, "transactional": 0, "beyond": 99, "missing": 0} {
		fetchCounted(c, topic, offset)
	}
}

// fetchCounted sends one Fetch request, and accepts any answer.
func fetchCounted(c *kit.Conn, topic string, offset int64) {
	p := kmsg.NewFetchRequestTopicPartition()
	p.FetchOffset = offset
	p.PartitionMaxBytes = 1 << 20
	req := kmsg.NewPtrFetchRequest()
	req.Topics = []kmsg.FetchRequestTopic{{Topic: topic, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	c.Ask(12, req)
}

func beginCounted(t *testing.T, c *kit.Conn, id int64, epoch int16) {
	req := &kmsg.AddPartitionsToTxnRequest{Version: 3, TransactionalID: "counted", ProducerID: id, ProducerEpoch: epoch}
	req.Topics = []kmsg.AddPartitionsToTxnRequestTopic{{Topic: "transactional", Partitions: []int32{0}}}
	kit.Eventually(t, func() error {
		if code := kit.Do[*kmsg.AddPartitionsToTxnResponse](c, req).Topics[0].Partitions[0].ErrorCode; code != 0 {
			return fmt.Errorf("the transaction does not begin: error %d", code)
		}
		return nil
	})
}

// replicate adds broker 2. Node 1 then leads one topic, follows one, and has no replica of a third.
func (m *measuredCluster) replicate(t *testing.T) {
	m.startBroker(t)
	c := kit.Dial(t, m.addr)
	req := kmsg.NewPtrCreateTopicsRequest()
	for topic, replicas := range map[string][]int32{"led": {1, 2}, "followed": {2, 1}, "elsewhere": {2}} {
		req.Topics = append(req.Topics, kmsg.CreateTopicsRequestTopic{
			Topic: topic, NumPartitions: -1, ReplicationFactor: -1,
			ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: replicas}},
			Configs:           []kmsg.CreateTopicsRequestTopicConfig{{Name: "min.insync.replicas", Value: new("2")}},
		})
	}
	c.Ask(5, req)
	m.awaitLeaders(t, "led", "followed", "elsewhere")
	produceCounted(c, "led", nil, 100, batches.BuilderOptions{})
	produceCounted(kit.Dial(t, fmt.Sprint("localhost:", m.brokerPort())), "followed", nil, 200, batches.BuilderOptions{})
}

// loseBroker stops broker 2.
func (m *measuredCluster) loseBroker(*testing.T) { m.stopBroker() }

func (m *measuredCluster) awaitLeaders(t *testing.T, topics ...string) {
	admin := kadm.NewClient(kit.Client(t, m.addr))
	kit.Eventually(t, func() error {
		ends, err := admin.ListEndOffsets(kit.Context(t), topics...)
		if err != nil {
			return err
		}
		return ends.Error()
	})
}

// produceCounted sends one batch of three records, and accepts any answer.
func produceCounted(c *kit.Conn, topic string, key []byte, valueBytes int, o batches.BuilderOptions) {
	b := batches.NewBuilder(o)
	nowMs := time.Now().UnixMilli()
	for range 3 {
		b.Append(nowMs, key, make([]byte, valueBytes))
	}
	req := &kmsg.ProduceRequest{Acks: -1, TimeoutMillis: 30_000}
	req.Topics = []kmsg.ProduceRequestTopic{{Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: b.Build()}}}}
	if o.Transactional {
		req.TransactionID = new("counted")
	}
	c.Ask(9, req)
}
