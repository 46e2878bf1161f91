package feed

import (
	"context"
	"time"

	"gregor/internal/base/backoff"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	brokerTimeout  = 15 * time.Second // how long a broker may wait before it answers
	requestTimeout = 30 * time.Second

	fetchBytes          = 4 << 20
	fetchPartitionBytes = 1 << 20

	firstPause   = 20 * time.Millisecond
	longestPause = 2 * time.Second
)

// leadership identifies a partition of __remote_log_metadata in one leader epoch. Reads carry the
// epoch, so a broker in a different epoch refuses them.
type leadership struct {
	partition int32
	epoch     int32
}

func newBackoff() backoff.Backoff { return backoff.Backoff{First: firstPause, Max: longestPause} }

func (l leadership) topicPartition() ident.TopicPartition {
	return ident.TopicPartition{Topic: ident.RemoteLogTopic, Partition: l.partition}
}

// offset asks the partition's leader for the offset at a timestamp, such as [request.Latest].
func (l leadership) offset(ctx context.Context, leader kmsg.Requestor, timestamp int64) (int64, error) {
	return request.ListOffset(ctx, request.WithTimeout(leader, requestTimeout), l.topicPartition(), l.epoch, timestamp)
}

// from returns the entry of a Fetch request that reads this partition, starting at offset.
func (l leadership) from(offset int64) kmsg.FetchRequestTopicPartition {
	return request.FetchFrom(l.partition, l.epoch, offset, fetchPartitionBytes)
}

// fetch reads committed records. The wait argument limits how long it waits for new records. The
// results are in the same order as the requested partitions.
func fetch(ctx context.Context, to kmsg.Requestor, id metadata.UUID, wanted []kmsg.FetchRequestTopicPartition,
	wait time.Duration,
) []request.Fetched {
	req := request.NewFetch(request.Topic{Name: ident.RemoteLogTopic, ID: id}, fetchBytes, wanted...)
	req.MaxWaitMillis = int32(max(wait.Milliseconds(), 0) + 1)
	req.MinBytes = 1
	return request.Fetch(ctx, request.WithTimeout(to, requestTimeout), req)
}
