package broker

import (
	"context"
	"slices"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A Metadata request for an unknown topic id waits up to newTopicWait for the topic to appear. A
// group coordinator assigns a new topic by its id, and the member may ask for the name at a broker
// that has not yet learned of the topic. Kafka's Java consumer does not recover from
// UNKNOWN_TOPIC_ID in that case.
const (
	newTopicWait  = 2 * time.Second
	newTopicPause = 20 * time.Millisecond
)

// mayLackNewTopic reports whether req asks for an unknown topic id that another broker might
// already know. It is always false in a cluster with one broker.
func (b *Broker) mayLackNewTopic(req *kmsg.MetadataRequest) bool {
	image := b.image()
	if req.Version < 12 ||
		!slices.ContainsFunc(req.Topics, func(t kmsg.MetadataRequestTopic) bool { return isUnknownID(image, t.TopicID) }) {
		return false
	}
	for broker := range image.Brokers() {
		if broker.ID != b.nodeID {
			return true
		}
	}
	return false
}

func isUnknownID(image *metadata.Image, id metadata.UUID) bool {
	return !id.IsZero() && image.TopicByID(id) == nil && !image.WasDeleted(id)
}

// awaitNewTopics blocks until this broker knows all topic ids of a request, for at most
// newTopicWait.
func (b *Broker) awaitNewTopics(ctx context.Context, req *kmsg.MetadataRequest) {
	ctx, cancel := context.WithTimeout(ctx, newTopicWait)
	defer cancel()
	for _, t := range req.Topics {
		for ctx.Err() == nil && isUnknownID(b.image(), t.TopicID) {
			clock.Sleep(ctx, newTopicPause)
		}
	}
}
