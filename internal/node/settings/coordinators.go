package settings

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"gregor/internal/config"
	"gregor/internal/coordinator"
	"gregor/internal/coordinator/group"
	"gregor/internal/coordinator/sharestate"
	"gregor/internal/coordinator/txn"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
)

// GroupCoordinator returns a function that reads the current settings of the group coordinator.
func GroupCoordinator(live *config.Live, groups *Groups) func() group.Config {
	current := cached(live, func(v *config.Values) group.Config {
		return group.Config{
			MinSessionTimeoutMs:      v.Int32("group.min.session.timeout.ms"),
			MaxSessionTimeoutMs:      v.Int32("group.max.session.timeout.ms"),
			InitialRebalanceDelayMs:  v.Int32("group.initial.rebalance.delay.ms"),
			MaxSize:                  v.Int("group.max.size"),
			OffsetMetadataMaxBytes:   v.Int("offset.metadata.max.bytes"),
			OldOffsetValues:          v.Int("offsets.topic.value.version") == 3,
			OffsetsRetentionMs:       v.Int64("offsets.retention.minutes") * 60_000,
			OffsetsRetentionCheckMs:  v.Int64("offsets.retention.check.interval.ms"),
			OffsetsTopicPartitions:   v.Int32("offsets.topic.num.partitions"),
			OffsetsTopicMaxBatchSize: v.Int("message.max.bytes"),
			CommitTimeoutMs:          v.Int64("offsets.commit.timeout.ms"),
		}
	})
	return func() group.Config {
		c := current()
		view := groups.now.Load()
		c.Cluster = &view.Cluster
		c.OffsetsRetentionMs = max(c.OffsetsRetentionMs, view.offsetsRetentionMs)
		c.OffsetsTopicMaxBatchSize = cmp.Or(view.offsetsBatchBytes, c.OffsetsTopicMaxBatchSize)
		return c
	}
}

// MarkerWait returns how long a request may wait for the markers of the producer's previous
// transaction. Markers take two round trips between brokers, so Kafka's default of 100 ms is too
// short at a distance. Unless the operator has set a value, the wait is long enough for any healthy
// cluster, and well below the request timeouts of clients.
func MarkerWait(v *config.Values) time.Duration {
	const key = "add.partitions.to.txn.retry.backoff.max.ms"
	if v.Source(key) != config.SourceDefault {
		return v.Millis(key)
	}
	return 5 * time.Second
}

// TransactionCoordinator returns a function that reads the current settings of the transaction
// coordinator.
func TransactionCoordinator(live *config.Live, image func() *metadata.Image) func() txn.Config {
	current := cached(live, func(v *config.Values) txn.Config {
		return txn.Config{
			MaxTimeoutMs:     v.Int32("transaction.max.timeout.ms"),
			MarkerWaitMs:     MarkerWait(v).Milliseconds(),
			IDExpirationMs:   v.Int64("transactional.id.expiration.ms"),
			AbortIntervalMs:  v.Int64("transaction.abort.timed.out.transaction.cleanup.interval.ms"),
			ExpireIntervalMs: v.Int64("transaction.remove.expired.transaction.cleanup.interval.ms"),
			Partitions:       v.Int32("transaction.state.log.num.partitions"),
			MaxBatchBytes:    v.Int("message.max.bytes"),
			WriteTimeoutMs:   v.Int64("request.timeout.ms"),
		}
	})
	return func() txn.Config {
		c := current()
		c.TransactionVersion = image().Features()[metadata.TransactionVersion]
		c.MaxBatchBytes = cmp.Or(ownBatchBytes(image(), ident.TransactionsTopic), c.MaxBatchBytes)
		return c
	}
}

// ShareCoordinator returns a function that reads the current settings of the share coordinator.
func ShareCoordinator(live *config.Live, image func() *metadata.Image) func() sharestate.Config {
	current := cached(live, func(v *config.Values) sharestate.Config {
		return sharestate.Config{
			UpdatesPerSnapshot: v.Int("share.coordinator.snapshot.update.records.per.snapshot"),
			WriteTimeoutMs:     v.Int64("share.coordinator.write.timeout.ms"),
			PruneInterval:      v.Millis("share.coordinator.state.topic.prune.interval.ms"),
			MaxBatchBytes:      v.Int("message.max.bytes"),
			Exists:             func(id [16]byte, partition int32) bool { return image().KeptPartition(id, partition) != nil },
			CoordinatorEpoch:   func(id string) int32 { return coordinatorEpoch(image(), id) },
		}
	})
	return func() sharestate.Config {
		c := current()
		c.MaxBatchBytes = cmp.Or(ownBatchBytes(image(), ident.ShareStateTopic), c.MaxBatchBytes)
		return c
	}
}

// ownBatchBytes returns max.message.bytes of a topic, or 0 if the topic does not set it.
func ownBatchBytes(image *metadata.Image, topic string) int {
	own, found := image.Config(metadata.TopicConfig, topic)["max.message.bytes"]
	if !found {
		return 0
	}
	bytes, _ := strconv.Atoi(strings.TrimSpace(own)) // The controller has validated the value.
	return bytes
}

// coordinatorEpoch returns the leader epoch of a group's partition of __consumer_offsets, or -1.
func coordinatorEpoch(image *metadata.Image, groupID string) int32 {
	topic := image.Topic(ident.OffsetsTopic)
	if topic == nil {
		return -1
	}
	return topic.Partitions[coordinator.PartitionOf(groupID, int32(len(topic.Partitions)))].LeaderEpoch
}
