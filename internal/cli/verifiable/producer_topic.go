package verifiable

import (
	"context"
	"io"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/cli/client"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// watchTopic asks for a topic until ctx ends. It closes the channel when the topic exists, or when asking again is useless.
//
// The client library counts a failed request for metadata as a try of the waiting records. With retries=0 the first records would
// fail while the topic is created or the broker starts. Java's producer waits for max.block.ms instead.
func watchTopic(ctx context.Context, cl *kgo.Client, topic string, warnings io.Writer) <-chan struct{} {
	settled := make(chan struct{})
	go func() {
		_ = client.CheckAccess(ctx, cl, warnings) // a refusal becomes the result of each record
		for !isTopicSettled(ctx, cl, topic) {
			if !clock.Sleep(ctx, 100*time.Millisecond) {
				return
			}
		}
		close(settled)
	}()
	return settled
}

func isTopicSettled(ctx context.Context, cl *kgo.Client, topic string) bool {
	req := request.NewMetadata(topic)
	req.AllowAutoTopicCreation = true
	resp, err := req.RequestWith(ctx, cl)
	if err == nil && len(resp.Topics) > 0 {
		err = kerr.ErrorForCode(resp.Topics[0].ErrorCode)
	}
	return err == nil || client.IsRefusal(err)
}
