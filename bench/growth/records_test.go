package growth

import (
	"context"
	"time"

	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/lag"
	"gregor/internal/protocol/record"
	requests "gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func recordRequests() map[string]request {
	return map[string]request{
		"Produce":                                func(b *broker) func() { return b.repeat(b.produceValue(wide, "value")) },
		"Produce, idempotent":                    produceIdempotent,
		"Produce, validated":                     produceValidated,
		"Produce and Fetch in a wide session":    fetchInSession,
		"Fetch":                                  fetchOldest(long, 0),
		"Fetch, read_committed":                  fetchOldest(long, 1),
		"Fetch, remote":                          fetchOldest(remote, 0),
		"Fetch, remote, read_committed":          fetchOldest(remote, 1),
		"ListOffsets, latest":                    always(listOffset(wide, requests.Latest)),
		"ListOffsets, highest timestamp":         always(listOffset(long, requests.MaxTimestamp)),
		"ListOffsets by time":                    searchRecent(long),
		"ListOffsets by time, remote":            searchRecent(remote),
		"ListOffsets, lag":                       askForLag,
		"InitProducerId":                         func(b *broker) func() { return func() { b.initProducer(nil) } },
		"InitProducerId, DescribeTransactions":   describeTransaction,
		"a transaction with records and offsets": transaction,
		"WriteTxnMarkers":                        writeMarker,
		"ListTransactions":                       always(&kmsg.ListTransactionsRequest{DurationFilterMillis: -1}),
		"ListTransactions, ongoing": always(&kmsg.ListTransactionsRequest{
			StateFilters: []string{"Ongoing"}, DurationFilterMillis: -1,
		}),
		"DescribeProducers": always(&kmsg.DescribeProducersRequest{
			Topics: []kmsg.DescribeProducersRequestTopic{{Topic: wide, Partitions: []int32{0}}},
		}),
		"DeleteRecords": always(&kmsg.DeleteRecordsRequest{TimeoutMillis: timeoutMs, Topics: []kmsg.DeleteRecordsRequestTopic{
			{Topic: long, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: 0}}},
		}}),
		"OffsetForLeaderEpoch": always(&kmsg.OffsetForLeaderEpochRequest{ReplicaID: -1, Topics: []kmsg.OffsetForLeaderEpochRequestTopic{
			{Topic: long, Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{{CurrentLeaderEpoch: -1}}},
		}}),
	}
}

func batch(o record.BuilderOptions, timestampMs int64, value string) []byte {
	builder := record.NewBuilder(o)
	builder.Append(timestampMs, nil, []byte(value))
	return builder.Build()
}

func batchOf(p *record.Producer, transactional bool) []byte {
	return batch(record.BuilderOptions{Producer: p, Transactional: transactional}, time.Now().UnixMilli(), "value")
}

func (b *broker) produce(topic string, batch []byte) *kmsg.ProduceRequest {
	return &kmsg.ProduceRequest{Acks: -1, TimeoutMillis: timeoutMs, Topics: []kmsg.ProduceRequestTopic{
		{TopicID: b.id(topic), Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch}}},
	}}
}

func (b *broker) produceValue(topic, value string) *kmsg.ProduceRequest {
	return b.produce(topic, batch(record.BuilderOptions{}, time.Now().UnixMilli(), value))
}

func produceIdempotent(b *broker) func() {
	p := b.initProducer(nil)
	return func() {
		b.ask(b.produce(busy, batchOf(p, false)))
		p.BaseSequence++
	}
}

// fetch asks for the first batch of each partition of a topic.
func (b *broker) fetch(topic string) *kmsg.FetchRequest {
	t := kmsg.FetchRequestTopic{TopicID: b.id(topic)}
	for i := range b.partitions(topic) {
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition = i
		p.PartitionMaxBytes = 100
		t.Partitions = append(t.Partitions, p)
	}
	req := kmsg.NewPtrFetchRequest()
	req.MinBytes = 1
	req.MaxWaitMillis = timeoutMs
	req.Topics = []kmsg.FetchRequestTopic{t}
	return req
}

func fetchOldest(topic string, isolation int8) request {
	return func(b *broker) func() {
		req := b.fetch(topic)
		req.IsolationLevel = isolation
		return b.repeat(req)
	}
}

// fetchInSession opens a fetch session on all partitions of a topic. The returned function produces
// to one partition and sends an incremental fetch.
func fetchInSession(b *broker) func() {
	produce := b.produceValue(wide, "value")
	req := b.fetch(wide)
	req.SessionEpoch = 0
	t := &req.Topics[0]
	send := func() {
		t.Partitions[0].FetchOffset = b.ask(produce).(*kmsg.ProduceResponse).Topics[0].Partitions[0].BaseOffset
		req.SessionID = b.ask(req).(*kmsg.FetchResponse).SessionID
		req.SessionEpoch++
		t.Partitions = t.Partitions[:1]
	}
	send()
	return send
}

func listOffset(topic string, timestamp int64) kmsg.Request {
	return &kmsg.ListOffsetsRequest{ReplicaID: -1, TimeoutMillis: timeoutMs, Topics: []kmsg.ListOffsetsRequestTopic{
		{Topic: topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{{CurrentLeaderEpoch: -1, Timestamp: timestamp}}},
	}}
}

func (b *broker) offsetAt(topic string, timestamp int64) int64 {
	return b.ask(listOffset(topic, timestamp)).(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0].Offset
}

func askForLag(b *broker) func() {
	leader := requests.Func(func(_ context.Context, req kmsg.Request) (kmsg.Response, error) { return b.ask(req), nil })
	cluster := lag.Cluster{
		Locate: func(ident.TopicPartition) (ident.UUID, int32) { return ident.UUID{}, 1 },
		At:     func(int32) kmsg.Requestor { return leader },
	}
	positions := []lag.Position{{TopicPartition: ident.TopicPartition{Topic: long}}}
	return func() { _, _ = new(lag.Meter).Measure(context.Background(), cluster, positions) }
}

func searchRecent(topic string) request {
	return func(b *broker) func() {
		return b.repeat(listOffset(topic, timeOf(b.offsetAt(topic, requests.Latest)-2)))
	}
}

func (b *broker) initProducer(transactionalID *string) *record.Producer {
	req := &kmsg.InitProducerIDRequest{
		TransactionalID: transactionalID, TransactionTimeoutMillis: timeoutMs, ProducerID: -1, ProducerEpoch: -1,
	}
	resp := b.ask(req).(*kmsg.InitProducerIDResponse)
	return &record.Producer{ID: resp.ProducerID, Epoch: resp.ProducerEpoch}
}

func describeTransaction(b *broker) func() {
	id := b.newName()
	return func() {
		b.initProducer(&id)
		b.ask(&kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{id}})
	}
}

func transaction(b *broker) func() {
	id := b.newName()
	p := b.initProducer(&id)
	return func() {
		b.ask(&kmsg.AddPartitionsToTxnRequest{
			Version: 3, TransactionalID: id, ProducerID: p.ID, ProducerEpoch: p.Epoch,
			Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: busy, Partitions: []int32{0}}},
		})
		produce := b.produce(busy, batchOf(p, true))
		produce.TransactionID = &id
		b.ask(produce)
		b.ask(&kmsg.AddOffsetsToTxnRequest{TransactionalID: id, ProducerID: p.ID, ProducerEpoch: p.Epoch, Group: id})
		b.ask(&kmsg.TxnOffsetCommitRequest{
			TransactionalID: id, ProducerID: p.ID, ProducerEpoch: p.Epoch, Group: id, Generation: -1,
			Topics: []kmsg.TxnOffsetCommitRequestTopic{
				{TopicID: b.id(wide), Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: 1}}},
			},
		})
		end := &kmsg.EndTxnRequest{TransactionalID: id, ProducerID: p.ID, ProducerEpoch: p.Epoch, Commit: true}
		p.Epoch = b.ask(end).(*kmsg.EndTxnResponse).ProducerEpoch
	}
}

func writeMarker(b *broker) func() {
	return b.repeat(&kmsg.WriteTxnMarkersRequest{Markers: []kmsg.WriteTxnMarkersRequestMarker{
		{ProducerID: b.initProducer(nil).ID, Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: busy, Partitions: []int32{0}}}},
	}})
}
