package dump

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"gregor/internal/protocol/record"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// replicationTimeoutMs is how long a leader may wait for its followers before it answers.
const replicationTimeoutMs = 15_000

// delivery is one attempt to write a batch.
type delivery struct {
	partition int32
	batch     record.Batch
	expected  int64 // the offset that the batch gets unless others write to the partition too
	isInDoubt bool  // this attempt or an earlier one may have written the batch

	isWritten   bool
	isRestamped bool
	offset      int64
	throttle    time.Duration // how long a quota keeps the leader from taking the next request
	err         error
}

// leader is the broker that leads some partitions of the topic.
type leader struct {
	broker kmsg.Requestor
	topic  request.Topic
}

// deliver sends batches of different partitions, and fills in the results.
//
// A broker recognizes a repeated batch by its producer id and sequence number. That is not enough
// here: a broker forgets a producer whose last timestamp is older than producer.id.expiration.ms,
// and loaded records are often that old. So a batch in doubt is first looked for in the log. The
// log does not show a batch that is not yet committed. If such a batch is repeated just when the
// broker has forgotten the producer, the second look finds the first copy, and the load fails.
func (l leader) deliver(ctx context.Context, all []*delivery) {
	repeated := those(all, func(d *delivery) bool { return d.isInDoubt })
	for i, found := range l.fetchExpected(ctx, repeated) {
		d := repeated[i]
		if d.isAtStartOf(found.Batches) {
			d.isWritten = true
			d.offset = d.expected
		} else if request.IsTransient(found.Err) {
			d.err = found.Err
		}
	}
	l.produce(ctx, those(all, func(d *delivery) bool { return !d.isWritten && d.err == nil }))
	displaced := those(repeated, func(d *delivery) bool { return d.isWritten && d.offset > d.expected })
	for i, found := range l.fetchExpected(ctx, displaced) {
		d := displaced[i]
		switch {
		case d.isAtStartOf(found.Batches):
			d.err = fmt.Errorf("the broker has stored a repeated batch twice, at the offsets %d and %d", d.expected, d.offset)
		case found.Err != nil && d.offset-d.expected == int64(d.batch.NumRecords()):
			d.err = fmt.Errorf("the broker may have stored a repeated batch twice, at the offsets %d and %d", d.expected, d.offset)
		}
	}
}

func those(all []*delivery, matches func(*delivery) bool) []*delivery {
	return slices.DeleteFunc(slices.Clone(all), func(d *delivery) bool { return !matches(d) })
}

// fetchExpected reads the log where each batch is expected.
func (l leader) fetchExpected(ctx context.Context, all []*delivery) []request.Fetched {
	if len(all) == 0 {
		return nil
	}
	var partitions []kmsg.FetchRequestTopicPartition
	for _, d := range all {
		partitions = append(partitions, request.FetchFrom(d.partition, request.NoEpoch, d.expected, int32(len(d.batch))))
	}
	return request.Fetch(ctx, l.broker, request.NewFetch(l.topic, math.MaxInt32, partitions...))
}

func (d *delivery) isAtStartOf(batches []byte) bool {
	b, _, err := record.Next(batches)
	return err == nil && b.BaseOffset() == d.expected &&
		b.ProducerID() == d.batch.ProducerID() && b.BaseSequence() == d.batch.BaseSequence()
}

func (l leader) produce(ctx context.Context, all []*delivery) {
	if len(all) == 0 {
		return
	}
	topic := kmsg.ProduceRequestTopic{Topic: l.topic.Name, TopicID: l.topic.ID}
	for _, d := range all {
		topic.Partitions = append(topic.Partitions, kmsg.ProduceRequestTopicPartition{Partition: d.partition, Records: d.batch})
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
		answer, found := answers[d.partition]
		d.err = cmp.Or(err, request.ErrIncomplete)
		if found {
			d.err = request.Answer(answer.ErrorCode, answer.ErrorMessage)
			d.throttle = time.Duration(resp.ThrottleMillis) * time.Millisecond
		}
		d.isWritten = d.err == nil
		d.offset = answer.BaseOffset
		// The answer to a repeated batch has that batch's own timestamp in this field.
		d.isRestamped = answer.LogAppendTime != record.NoTimestamp && answer.LogAppendTime != d.batch.MaxTimestamp()
		d.isInDoubt = d.isInDoubt || request.IsTransient(d.err) && !errors.Is(d.err, kerr.NotEnoughReplicas)
	}
}
