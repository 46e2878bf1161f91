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

// watchTopic polls a topic's metadata in the background until ctx ends. It closes the returned
// channel when the topic exists, or after a permanent error.
//
// The caller uses the channel to wait for the topic for up to max.block.ms, like the Java producer.
// franz-go would instead count each failed metadata request as a retry. With retries=0, the first
// records would then fail while the topic is being created or the broker is starting.
func watchTopic(ctx context.Context, cl *kgo.Client, topic string, warnings io.Writer) <-chan struct{} {
	settled := make(chan struct{})
	go func() {
		_ = client.CheckAccess(ctx, cl, warnings) // A rejected login is reported later, as each record's error.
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
