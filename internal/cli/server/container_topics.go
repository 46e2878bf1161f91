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
	isFirstAttempt := true
	isSettled := func(t kmsg.CreateTopicsRequestTopic) bool {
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
	topics = slices.DeleteFunc(topics, isSettled)
	isFirstAttempt = false
	go func() {
		pauses := backoff.Backoff{First: 100 * time.Millisecond, Max: 2 * time.Second}
		for len(topics) > 0 && pauses.Wait(ctx) {
			topics = slices.DeleteFunc(topics, isSettled)
		}
	}()
}
