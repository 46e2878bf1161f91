package clientview

import (
	"slices"
	"sync"
	"sync/atomic"

	"gregor/internal/metadata"
	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Cache stores the encoded partitions of the topics that clients have asked for. The zero value is
// ready to use. It is safe for concurrent use, and no request waits while another request encodes.
type Cache struct {
	byAudience sync.Map // from audience to *encodedTopics
}

// encodedTopics is the cache for one listener and protocol version. It is valid only while the
// brokers do not change.
type encodedTopics struct {
	brokers    []*metadata.Broker
	byTopic    sync.Map     // from *metadata.Topic to *wire.MetadataPartitions
	partitions atomic.Int64 // the total number of partitions in byTopic
}

// View presents a metadata image as it appears to the clients of one listener and protocol version.
type View struct {
	image    *metadata.Image
	audience audience
	topics   *encodedTopics
}

// View returns the view of image for a Metadata request with the given listener and version.
func (c *Cache) View(image *metadata.Image, listener string, version int16) View {
	a := audience{listener, wire.MetadataPartitionsVersion(version)}
	brokers := slices.Collect(image.Brokers())
	kept, _ := c.byAudience.Load(a)
	topics, _ := kept.(*encodedTopics)
	if topics == nil || !slices.Equal(topics.brokers, brokers) || topics.mostlyOutdated(image) {
		topics = &encodedTopics{brokers: brokers}
		c.byAudience.Store(a, topics)
	}
	return View{image, a, topics}
}

// mostlyOutdated reports whether the cache holds more than twice as many partitions as the cluster
// has. Most entries then belong to topics that have changed or were deleted. Clearing the cache
// only at that point keeps the amortized cost of refilling it low.
func (e *encodedTopics) mostlyOutdated(image *metadata.Image) bool {
	return e.partitions.Load() > 2*int64(image.NumPartitions())
}

// Partitions returns the encoded partitions of a topic of the image.
func (v View) Partitions(t *metadata.Topic) *wire.MetadataPartitions {
	if kept, ok := v.topics.byTopic.Load(t); ok {
		return kept.(*wire.MetadataPartitions)
	}
	encoded := wire.EncodeMetadataPartitions(v.audience.version, len(t.Partitions), func(id int) kmsg.MetadataResponseTopicPartition {
		return v.audience.describe(v.image, t.Partitions[id], id)
	})
	if _, known := v.topics.byTopic.LoadOrStore(t, encoded); !known {
		v.topics.partitions.Add(int64(len(t.Partitions)))
	}
	return encoded
}
