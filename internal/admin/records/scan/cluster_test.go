package scan

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/protocol/record"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// fakeCluster answers as Apache Kafka does: it cuts off the last batch, and stops at a segment's
// end.
type fakeCluster struct {
	mu      sync.Mutex
	id      byte
	logs    []*fakeLog
	silent  map[int32]bool
	fetches int
	// delay says how long a broker takes for a fetch.
	delay func(broker int32) time.Duration
	// spoilMetadata may change a response, as a broker with stale metadata would.
	spoilMetadata func(*kmsg.MetadataResponse)
	// spoil may change a response.
	spoil func(*kmsg.FetchResponse)
}

type fakeLog struct {
	leader                         int32
	start, localStart, stable, end int64
	batches                        []record.Batch
	segmentEnds                    map[int64]bool
	aborted                        []abortedRange
	written                        []*written
}

type abortedRange struct{ producer, first, marker int64 }

// written is a record as a test compares it.
type written struct {
	partition         int32
	offset, timestamp int64
	content           string
	aborted           bool
}

func seen(r *Record) written {
	content := fmt.Sprintf("%v %x %d %q", r.Key == nil, r.Value[:min(len(r.Value), 8)], len(r.Value), r.Headers)
	return written{r.Partition, r.Offset, r.Timestamp, content, r.Aborted}
}

func newCluster(partitions int) *fakeCluster {
	c := &fakeCluster{silent: map[int32]bool{}}
	for p := range partitions {
		c.logs = append(c.logs, &fakeLog{leader: int32(p % 3), segmentEnds: map[int64]bool{}})
	}
	return c
}

func (c *fakeCluster) write(partition int, o record.BuilderOptions, valueBytes int, timestamps ...int64) (added []*written) {
	l := c.logs[partition]
	o.BaseOffset = l.end
	builder := record.NewBuilder(o)
	for _, timestamp := range timestamps {
		r := record.Record{Offset: l.end, Timestamp: timestamp, Value: bytes.Repeat([]byte{byte(l.end)}, valueBytes)}
		if l.end%3 == 0 {
			r.Key = []byte{}
			r.Headers = []record.Header{{Key: "at", Value: fmt.Append(nil, l.end)}}
		}
		builder.AppendRecord(r)
		added = append(added, new(seen(&Record{Record: r, Partition: int32(partition)})))
		l.end++
	}
	l.stable = l.end
	l.batches = append(l.batches, builder.Build())
	l.written = append(l.written, added...)
	return added
}

// fillAtRandom writes gaps, interleaved transactions, all codecs, and timestamps that are out of
// order.
func (c *fakeCluster) fillAtRandom(partition int, random *rand.Rand) {
	l := c.logs[partition]
	open := map[int64][]*written{}
	clock := int64(1000)
	for range random.IntN(60) {
		producer := random.Int64N(3)
		switch step := random.IntN(10); {
		case step == 0:
			l.end += random.Int64N(300_000)
		case step == 1:
			l.segmentEnds[l.end] = true
		case step < 5 && open[producer] != nil:
			l.endTransaction(producer, open[producer], step == 2)
			delete(open, producer)
		default:
			timestamps := make([]int64, 1+random.IntN(40))
			for i := range timestamps {
				clock += random.Int64N(5) - 1
				timestamps[i] = clock
			}
			o := record.BuilderOptions{Codec: record.Codec(random.IntN(5)), Producer: &record.Producer{ID: producer},
				Transactional: producer > 0}
			added := c.write(partition, o, random.IntN(1<<random.IntN(12)), timestamps...)
			if o.Transactional {
				open[producer] = append(open[producer], added...)
			}
		}
	}
	l.stable = l.end
	for _, records := range open {
		l.stable = min(l.stable, records[0].offset)
	}
	l.start = min(l.stable, random.Int64N(20))
}

func (l *fakeLog) endTransaction(producer int64, records []*written, commit bool) {
	marker := record.EndTxnBatch(producer, 0, commit, 0, 1)
	marker.SetBaseOffset(l.end)
	l.batches = append(l.batches, marker)
	if !commit {
		l.aborted = append(l.aborted, abortedRange{producer, records[0].offset, l.end})
	}
	for _, w := range records {
		w.aborted = !commit
	}
	l.end++
}

func (l *fakeLog) limit(isolation int8) int64 { return []int64{l.end, l.stable}[isolation] }

func (c *fakeCluster) Request(context.Context, kmsg.Request) (kmsg.Response, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	topic := kmsg.MetadataResponseTopic{TopicID: [16]byte{c.id}}
	for p, l := range c.logs {
		topic.Partitions = append(topic.Partitions, kmsg.MetadataResponseTopicPartition{Partition: int32(p), Leader: l.leader})
	}
	resp := &kmsg.MetadataResponse{Topics: []kmsg.MetadataResponseTopic{topic}}
	if c.spoilMetadata != nil {
		c.spoilMetadata(resp)
	}
	return resp, nil
}

func (c *fakeCluster) At(broker int32) kmsg.Requestor {
	return request.Func(func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
		if c.delay != nil && req.Key() == kmsg.Fetch.Int16() && !clock.Sleep(ctx, c.delay(broker)) {
			return nil, ctx.Err()
		}
		if c.silent[broker] {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		if req, ok := req.(*kmsg.FetchRequest); ok {
			return c.fetch(broker, req), nil
		}
		return c.listOffsets(broker, req.(*kmsg.ListOffsetsRequest)), nil
	})
}

func (c *fakeCluster) listOffsets(broker int32, req *kmsg.ListOffsetsRequest) kmsg.Response {
	topic := kmsg.ListOffsetsResponseTopic{Topic: req.Topics[0].Topic}
	for _, p := range req.Topics[0].Partitions {
		l := c.logs[p.Partition]
		answer := kmsg.ListOffsetsResponseTopicPartition{Partition: p.Partition, Offset: -1}
		for _, w := range l.written {
			if answer.Offset < 0 && w.offset >= l.start && w.timestamp >= p.Timestamp {
				answer.Offset = w.offset
			}
		}
		special := map[int64]int64{request.Latest: l.limit(req.IsolationLevel), request.Earliest: l.start,
			request.EarliestLocal: l.localStart}
		if p.Timestamp < 0 {
			answer.Offset = special[p.Timestamp]
		}
		if l.leader != broker {
			answer.ErrorCode = kerr.NotLeaderForPartition.Code
		}
		topic.Partitions = append(topic.Partitions, answer)
	}
	return &kmsg.ListOffsetsResponse{Version: 9, Topics: []kmsg.ListOffsetsResponseTopic{topic}}
}

func (c *fakeCluster) fetch(broker int32, req *kmsg.FetchRequest) kmsg.Response {
	c.fetches++
	resp := &kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{{}}}
	size := 0
	for _, p := range req.Topics[0].Partitions {
		l := c.logs[p.Partition]
		answer := kmsg.FetchResponseTopicPartition{Partition: p.Partition, HighWatermark: l.end, LastStableOffset: l.stable}
		answer.PreferredReadReplica = -1
		switch {
		case req.Topics[0].TopicID[0] != c.id:
			answer.ErrorCode = kerr.UnknownTopicID.Code
		case l.leader != broker:
			answer.ErrorCode = kerr.NotLeaderForPartition.Code
		case p.FetchOffset < l.start || p.FetchOffset > l.end:
			answer.ErrorCode = kerr.OffsetOutOfRange.Code
		case p.FetchOffset >= l.localStart: // The remote store is down.
			answer.RecordBatches = l.read(p.FetchOffset, l.limit(req.IsolationLevel), int(p.PartitionMaxBytes), size == 0)
		}
		for _, a := range l.aborted {
			if a.marker >= p.FetchOffset && req.IsolationLevel == 1 {
				listed := kmsg.FetchResponseTopicPartitionAbortedTransaction{ProducerID: a.producer, FirstOffset: a.first}
				answer.AbortedTransactions = append(answer.AbortedTransactions, listed)
			}
		}
		size += len(answer.RecordBatches)
		resp.Topics[0].Partitions = append(resp.Topics[0].Partitions, answer)
	}
	if c.spoil != nil {
		c.spoil(resp)
	}
	return resp
}

func (l *fakeLog) read(offset, limit int64, maxBytes int, atLeastOne bool) (data []byte) {
	for _, b := range l.batches {
		if b.LastOffset() < offset || b.BaseOffset() >= limit {
			continue
		}
		if data == nil && atLeastOne {
			maxBytes = max(maxBytes, len(b))
		}
		data = append(data, b[:min(len(b), maxBytes-len(data))]...)
		if l.segmentEnds[b.NextOffset()] || len(data) == maxBytes {
			break
		}
	}
	return data
}
