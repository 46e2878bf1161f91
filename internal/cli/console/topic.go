package console

import (
	"context"
	"errors"
	"fmt"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/base/neterr"
	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// maxClosing is how long a broker may keep closing new connections before the tool blames
// mismatched security settings rather than a restart.
const maxClosing = time.Second

// awaitTopic polls the metadata until the topic exists, and returns its number of partitions. It
// warns once on standard error while it waits. If ctx ends first, it returns the context's error.
func awaitTopic(ctx context.Context, cl *kgo.Client, topic string, create bool, io tool.IO) (partitions int, err error) {
	warned, closingSince := false, time.Time{}
	for {
		req := request.NewMetadata(topic)
		req.AllowAutoTopicCreation = create
		resp, err := req.RequestWith(ctx, cl)
		if ctx.Err() != nil {
			return 0, ctx.Err()
		}
		if err == nil && len(resp.Topics) > 0 {
			partitions = len(resp.Topics[0].Partitions)
			err = kerr.ErrorForCode(resp.Topics[0].ErrorCode)
		}
		var code *kerr.Error
		_, closing := errors.AsType[*kgo.ErrFirstReadEOF](err)
		if closing && closingSince.IsZero() {
			closingSince = time.Now()
		} else if neterr.IsRefused(err) || errors.As(err, &code) { // The broker was only restarting.
			closingSince = time.Time{}
		}
		switch {
		case err == nil:
			return partitions, nil
		case errors.Is(err, kerr.InvalidReplicationFactor), errors.Is(err, kerr.InvalidTopicException):
			return 0, whyNotCreated(ctx, cl, topic, err)
		case errors.As(err, &code) && !code.Retriable, client.IsFinal(err), closing && time.Since(closingSince) >= maxClosing:
			return 0, err
		}
		if !warned && !closing && (closingSince.IsZero() || time.Since(closingSince) >= maxClosing) {
			warned = true
			fmt.Fprintf(io.Err, "WARN Topic %s is not available yet: %s Trying again.\n", topic, whyNotAvailable(err))
		}
		if !clock.Sleep(ctx, 100*time.Millisecond) {
			return 0, ctx.Err()
		}
	}
}

// whyNotCreated explains why a topic was not created automatically. Metadata returns only an error
// code, so it sends a validate-only CreateTopics request to get the controller's message.
func whyNotCreated(ctx context.Context, cl *kgo.Client, topic string, code error) error {
	answers, _ := kadm.NewClient(cl).ValidateCreateTopics(ctx, -1, -1, nil, topic)
	if answer := answers[topic]; errors.Is(answer.Err, code) && answer.ErrMessage != "" {
		return fmt.Errorf("%w\nTopic %s cannot be created: %s", code, topic, answer.ErrMessage)
	}
	return code
}

// whyNotAvailable returns the reason to print while the tool waits for a topic.
//
// A broken connection has two likely causes: a proxy whose broker is down, or a wrong
// security.protocol. The tool keeps waiting in case the broker comes back, but the text mentions
// security.protocol as a hint.
func whyNotAvailable(err error) string {
	if tool.IsBrokenOff(err) {
		return tool.BrokenOff
	}
	return tool.KafkaMessage(err, nil)
}
