package request

import (
	"context"
	"sync"
	"time"

	"gregor/internal/base/backoff"
	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// catchUpTimeout limits the wait for brokers that respond, but whose metadata is behind.
	catchUpTimeout = 5 * time.Second
	// offsetTimeout limits the wait for one response in MetadataOffset.
	offsetTimeout = time.Second
)

// NewMetadata builds a Metadata request for the unfenced brokers and the named topics. Without
// topics it requests only the brokers.
func NewMetadata(topics ...string) *kmsg.MetadataRequest {
	req := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}
	for _, name := range topics {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	return req
}

// Metadata sends the request that [NewMetadata] builds. The caller must check each topic's error
// code.
func Metadata(ctx context.Context, to kmsg.Requestor, topics ...string) (*kmsg.MetadataResponse, error) {
	return NewMetadata(topics...).RequestWith(ctx, to)
}

// AllMetadata is like [Metadata], but requests all topics that the user may describe.
func AllMetadata(ctx context.Context, to kmsg.Requestor) (*kmsg.MetadataResponse, error) {
	return kmsg.NewPtrMetadataRequest().RequestWith(ctx, to)
}

// AwaitMetadata waits up to five seconds until the brokers have applied the metadata log through
// offset. It skips brokers that do not report their offset, such as Apache Kafka's. It returns no
// error, because the change at offset is committed whether or not the brokers catch up in time.
func AwaitMetadata(ctx context.Context, offset int64, brokers []kmsg.Requestor) {
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	var all sync.WaitGroup
	for _, broker := range brokers {
		all.Go(func() {
			pauses := backoff.Backoff{First: time.Millisecond, Max: 50 * time.Millisecond}
			for {
				applied, _ := MetadataOffset(ctx, broker)
				if applied < 0 || applied >= offset || !pauses.Wait(ctx) {
					return
				}
			}
		})
	}
	all.Wait()
}

// MetadataOffset returns the offset through which a broker has applied the metadata log, and the
// unfenced brokers in that metadata. The offset is -1 if the broker does not respond or does not
// report an offset.
func MetadataOffset(ctx context.Context, broker kmsg.Requestor) (int64, []kmsg.DescribeClusterResponseBroker) {
	req := kmsg.NewPtrDescribeClusterRequest()
	// A broker reports its offset only if the request contains the tagged field too.
	wire.SetMetadataOffset(&req.UnknownTags, 0)
	resp, err := req.RequestWith(ctx, WithTimeout(broker, offsetTimeout))
	if err != nil {
		return -1, nil
	}
	return wire.MetadataOffset(&resp.UnknownTags), resp.Brokers
}
