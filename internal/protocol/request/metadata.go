package request

import (
	"context"
	"sync"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	changeTimeout = 5 * time.Second // for a broker that answers, but is behind
	offsetTimeout = time.Second     // for a broker that does not answer
)

// AwaitMetadata returns when brokers have applied the metadata log up to an offset, or after changeTimeout. It leaves out those that do
// not tell, such as Apache Kafka's. It reports nothing, because the change is made in any case.
func AwaitMetadata(ctx context.Context, offset int64, brokers []kmsg.Requestor) {
	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	var all sync.WaitGroup
	for _, broker := range brokers {
		all.Go(func() {
			for pause := time.Millisecond; ; pause = min(2*pause, 50*time.Millisecond) {
				has, _ := MetadataOffset(ctx, broker)
				if has < 0 || has >= offset || !clock.Sleep(ctx, pause) {
					return
				}
			}
		})
	}
	all.Wait()
}

// MetadataOffset returns how far a broker has applied the metadata log, or -1, and the brokers that are up.
func MetadataOffset(ctx context.Context, broker kmsg.Requestor) (int64, []kmsg.DescribeClusterResponseBroker) {
	ctx, cancel := context.WithTimeout(ctx, offsetTimeout)
	defer cancel()
	req := kmsg.NewPtrDescribeClusterRequest()
	wire.SetMetadataOffset(&req.UnknownTags, 0) // asks for the broker's
	resp, err := req.RequestWith(ctx, broker)
	if err != nil {
		return -1, nil
	}
	return wire.MetadataOffset(&resp.UnknownTags), resp.Brokers
}
