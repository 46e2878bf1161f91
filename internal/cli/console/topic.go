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

// maxClosing is how long a broker may close new connections before this is no restart, but a listener with other security settings.
const maxClosing = time.Second

// awaitTopic asks for a topic's metadata until the topic exists or the context ends; then the error is the
// context's. It says once on standard error what it waits for, and returns the number of partitions.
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
		} else if neterr.IsRefused(err) || errors.As(err, &code) { // it was a restart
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

// whyNotCreated adds the controller's reason, such as a cordon, to the bare error code of a Metadata response. It creates nothing.
func whyNotCreated(ctx context.Context, cl *kgo.Client, topic string, code error) error {
	answers, _ := kadm.NewClient(cl).ValidateCreateTopics(ctx, -1, -1, nil, topic)
	if answer := answers[topic]; errors.Is(answer.Err, code) && answer.ErrMessage != "" {
		return fmt.Errorf("%w\nTopic %s cannot be created: %s", code, topic, answer.ErrMessage)
	}
	return code
}

// whyNotAvailable gives the reason for the wait. A connection that is broken off does not end the wait, because a proxy does that
// while its broker is away. So the warning must name the other cause.
func whyNotAvailable(err error) string {
	if tool.IsBrokenOff(err) {
		return tool.BrokenOff
	}
	return tool.KafkaMessage(err, nil)
}
