package broker

import (
	"context"
	"slices"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A group's coordinator assigns a new topic by its id, and the member asks any broker for the name. That broker may learn of the topic
// a moment later. Kafka's Java consumer does not recover from UNKNOWN_TOPIC_ID then, so the answer waits for the topic.
const (
	newTopicWait  = 2 * time.Second
	newTopicPause = 20 * time.Millisecond
)

// mayLackNewTopic reports whether a request has the id of a topic that this broker does not know, but another broker might.
func (b *Broker) mayLackNewTopic(req *kmsg.MetadataRequest) bool {
	image := b.image()
	if req.Version < 12 || !slices.ContainsFunc(req.Topics, func(t kmsg.MetadataRequestTopic) bool { return isUnheardOf(image, t.TopicID) }) {
		return false
	}
	for broker := range image.Brokers() {
		if broker.ID != b.nodeID {
			return true
		}
	}
	return false
}

func isUnheardOf(image *metadata.Image, id metadata.UUID) bool {
	return !id.IsZero() && image.TopicByID(id) == nil && !image.WasDeleted(id)
}

// awaitNewTopics blocks until this broker knows all topic ids of a request, but not for long.
func (b *Broker) awaitNewTopics(ctx context.Context, req *kmsg.MetadataRequest) {
	ctx, cancel := context.WithTimeout(ctx, newTopicWait)
	defer cancel()
	for _, t := range req.Topics {
		for ctx.Err() == nil && isUnheardOf(b.image(), t.TopicID) {
			clock.Sleep(ctx, newTopicPause)
		}
	}
}
