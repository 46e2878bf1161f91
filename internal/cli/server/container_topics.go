package server

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"gregor/internal/base/backoff"
	"gregor/internal/node"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// createTopics creates the topics of KAFKA_CREATE_TOPICS. It returns after one attempt. Topics that
// need brokers which have not started yet are tried again in the background, until ctx ends.
func createTopics(ctx context.Context, n *node.Node, topics []kmsg.CreateTopicsRequestTopic, log *slog.Logger) {
	isSettled := func(t kmsg.CreateTopicsRequestTopic, isFirstAttempt bool) bool {
		err := n.EnsureTopic(ctx, t)
		mayPass := errors.Is(err, kerr.InvalidReplicationFactor) || request.IsTransient(err) || errors.Is(err, context.DeadlineExceeded)
		switch {
		case err == nil:
			log.Info("a topic of KAFKA_CREATE_TOPICS exists", "topic", t.Topic)
		case !mayPass:
			log.Error("cannot create a topic of KAFKA_CREATE_TOPICS", "topic", t.Topic, "error", err)
		case isFirstAttempt:
			log.Warn("cannot create a topic of KAFKA_CREATE_TOPICS yet, and keeps trying", "topic", t.Topic, "error", err)
		}
		return !mayPass
	}
	keepTrying(ctx, func(isFirstAttempt bool) bool {
		topics = slices.DeleteFunc(topics, func(t kmsg.CreateTopicsRequestTopic) bool { return isSettled(t, isFirstAttempt) })
		return len(topics) == 0
	})
}

// keepTrying returns after one attempt. It repeats that in the background until it is settled, or
// ctx ends.
func keepTrying(ctx context.Context, attempt func(isFirst bool) (isSettled bool)) {
	if attempt(true) {
		return
	}
	go func() {
		pauses := backoff.Backoff{First: 100 * time.Millisecond, Max: 2 * time.Second}
		for pauses.Wait(ctx) && !attempt(false) {
		}
	}()
}
