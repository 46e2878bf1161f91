package write

import (
	"cmp"
	"context"
	"errors"
	"math"
	"time"

	"gregor/internal/admin/records/scan"
	"gregor/internal/base/lists"
	"gregor/internal/protocol/record"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// replicationTimeoutMs is how long a leader may wait for its followers before it answers.
const replicationTimeoutMs = 15_000

// delivery is one attempt to write a batch.
type delivery struct {
	*partition
	batch record.Batch

	isWritten   bool
	isRestamped bool
	offset      int64
	throttle    time.Duration // how long a quota keeps the leader from taking the next request
	err         error
}

func (d *delivery) records() int64 { return int64(d.batch.NumRecords()) }

// leader is the broker that leads some partitions of the topic.
type leader struct {
	broker kmsg.Requestor
	topic  request.Topic
	search func(ctx context.Context, read func(*scan.Topic) error) error // See Writer.search.
}

// deliver sends batches of different partitions, and fills in the results.
func (l leader) deliver(ctx context.Context, all []*delivery) {
	for _, d := range all {
		if d.InDoubt == 0 {
			d.isOld = isOld(d.batch)
		}
	}
	l.lookBefore(ctx, lists.Filter(all, func(d *delivery) bool { return d.isOld }))
	sent := lists.Filter(all, func(d *delivery) bool { return !d.isWritten && d.err == nil })
	for _, d := range sent {
		d.isRepeated = d.InDoubt > 0
		d.hasOld = d.hasOld || d.isOld
	}
	l.produce(ctx, sent)
}

func (l leader) produce(ctx context.Context, all []*delivery) {
	if len(all) == 0 {
		return
	}
	topic := kmsg.ProduceRequestTopic{Topic: l.topic.Name, TopicID: l.topic.ID}
	for _, d := range all {
		topic.Partitions = append(topic.Partitions, kmsg.ProduceRequestTopicPartition{Partition: d.number, Records: d.batch})
	}
	req := kmsg.ProduceRequest{Acks: -1, TimeoutMillis: replicationTimeoutMs, Topics: []kmsg.ProduceRequestTopic{topic}}
	resp, err := req.RequestWith(ctx, l.broker)
	answers := map[int32]kmsg.ProduceResponseTopicPartition{}
	if err == nil && len(resp.Topics) == 1 {
		for _, p := range resp.Topics[0].Partitions {
			answers[p.Partition] = p
		}
	}
	for _, d := range all {
		answer, found := answers[d.number]
		d.err = cmp.Or(err, request.ErrIncomplete)
		d.isUnanswered = d.isUnanswered || !found
		if found {
			d.err = request.Answer(answer.ErrorCode, answer.ErrorMessage)
			d.throttle = time.Duration(resp.ThrottleMillis) * time.Millisecond
		}
		if invalid := answer.ErrorRecords; len(invalid) > 0 { // KIP-467
			d.Invalid = int64(invalid[0].RelativeOffset) + 1
		}
		d.isWritten = d.err == nil
		d.offset = answer.BaseOffset
		// The answer to a repeated batch has that batch's own timestamp in this field.
		d.isRestamped = answer.LogAppendTime != record.NoTimestamp && answer.LogAppendTime != d.batch.MaxTimestamp()
		if request.IsTransient(d.err) && !errors.Is(d.err, kerr.NotEnoughReplicas) {
			d.InDoubt = d.records()
			d.doubtEnd = math.MaxInt64
		}
	}
}
