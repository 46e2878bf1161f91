package settings

import (
	"math"
	"slices"

	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logdirs"
	"gregor/internal/storage/replica"
)

// Topic returns the effective settings of a topic in the form that its partitions use.
func Topic(broker *config.Values, overrides map[string]string) (replica.TopicConfig, error) {
	v, err := config.Topic(broker, overrides)
	if err != nil {
		return replica.TopicConfig{}, err
	}
	if err := v.CheckTierable(); err != nil {
		return replica.TopicConfig{}, err
	}
	policy := v.List("cleanup.policy")
	c := &log.Config{
		SegmentBytes:         v.Int("segment.bytes"),
		SegmentMs:            v.Int64("segment.ms"),
		SegmentJitterMs:      v.Int64("segment.jitter.ms"),
		SegmentIndexBytes:    v.Int("segment.index.bytes"),
		IndexIntervalBytes:   v.Int("index.interval.bytes"),
		RetentionBytes:       v.Int64("retention.bytes"),
		RetentionMs:          v.Int64("retention.ms"),
		CleanupDelete:        slices.Contains(policy, "delete"),
		CleanupCompact:       slices.Contains(policy, "compact"),
		MinCleanableRatio:    v.Float("min.cleanable.dirty.ratio"),
		MinCompactionLagMs:   v.Int64("min.compaction.lag.ms"),
		MaxCompactionLagMs:   v.Int64("max.compaction.lag.ms"),
		DeleteRetentionMs:    v.Int64("delete.retention.ms"),
		MaxMessageBytes:      v.Int("max.message.bytes"),
		MaxDecompressedBytes: v.Int("max.decompressed.message.bytes"),
		CompressionType:      v.String("compression.type"),
		LogAppendTime:        v.String("message.timestamp.type") == "LogAppendTime",
		TimestampBeforeMaxMs: v.Int64("message.timestamp.before.max.ms"),
		TimestampAfterMaxMs:  v.Int64("message.timestamp.after.max.ms"),
		FlushMessages:        v.Int64("flush.messages"),
		FlushMs:              v.Int64("flush.ms"),
		FileDeleteDelayMs:    v.Int64("file.delete.delay.ms"),
		Preallocate:          v.Bool("preallocate"),
		ProducerExpirationMs: broker.Int64("producer.id.expiration.ms"),
		Tiering:              tiering(v),
		RemoteName:           v.String(metadata.RemoteNameKey),
	}
	if v.Has("internal.segment.bytes") { // for tests: may be smaller than segment.bytes allows
		c.SegmentBytes = v.Int("internal.segment.bytes")
	}
	if metadata.IgnoresSizeLimit(overrides) {
		c.RetentionBytes = -1
	}
	if metadata.MirroredOf(overrides).IsRestoring() {
		keepWhileRestoring(c)
	}
	switch c.CompressionType {
	case "gzip":
		if level := v.Int("compression.gzip.level"); level != -1 { // -1: the default of the library
			c.CompressionLevel = level
		}
	case "lz4":
		c.CompressionLevel = v.Int("compression.lz4.level")
	case "zstd":
		c.CompressionLevel = v.Int("compression.zstd.level")
	}
	id := broker.Int32("node.id")
	return replica.TopicConfig{
		Log: c, MinInSyncReplicas: v.Int("min.insync.replicas"),
		SyncsOnlyCopy:     v.Source("flush.messages") == config.SourceDefault,
		NoDownConversion:  !v.Bool("message.downconversion.enable"),
		Restoring:         v.String(metadata.RestoreKey) != "",
		TierTimeout:       v.Millis(config.RecoveryTimeoutKey),
		LeaderThrottled:   replica.ParseThrottled(v.List("leader.replication.throttled.replicas"), id),
		FollowerThrottled: replica.ParseThrottled(v.List("follower.replication.throttled.replicas"), id),
	}, nil
}

// tiering returns a topic's settings for tiered storage.
func tiering(v *config.Values) log.Tiering {
	return log.Tiering{
		Enabled:             v.Bool(config.TieredKey),
		CopyDisabled:        v.Bool("remote.log.copy.disable"),
		DeleteOnDisable:     v.Bool("remote.log.delete.on.disable"),
		LocalRetentionMs:    v.LocalRetention("ms"),
		LocalRetentionBytes: v.LocalRetention("bytes"),
		CopyLagMs:           v.Int64("remote.copy.lag.ms"),
		CopyLagBytes:        v.Int64("remote.copy.lag.bytes"),
	}
}

// keepForever overrides the settings of __remote_log_metadata, so that its records are synced at
// once and never expire. Brokers delete a local segment once this topic lists its remote copy. If
// that record were lost, no broker would know of the only remaining copy.
func keepForever(c *log.Config) {
	c.FlushMessages = 1
	c.RetentionMs = -1
	c.RetentionBytes = -1
	c.CleanupCompact = false
	c.CleanupDelete = true
	c.Tiering = log.Tiering{}
}

// keepWhileRestoring suspends retention and compaction, which would judge by half a log, and would
// delete old records before the operator has seen them. Local retention goes on, so that a tiered
// topic may be larger than the disks.
func keepWhileRestoring(c *log.Config) {
	c.RetentionMs = -1
	c.RetentionBytes = -1
	c.MinCompactionLagMs = math.MaxInt64
	c.MaxCompactionLagMs = math.MaxInt64
}

// Cleaner returns the settings of the log cleaner.
func Cleaner(v *config.Values) logdirs.CleanerConfig {
	return logdirs.CleanerConfig{
		Disabled:       !v.Bool("log.cleaner.enable"),
		Threads:        v.Int("log.cleaner.threads"),
		DedupeBytes:    bufferBytes(v, "log.cleaner.dedupe.buffer.size"),
		LoadFactor:     v.Float("log.cleaner.io.buffer.load.factor"),
		IOBytes:        v.Int("log.cleaner.io.buffer.size"),
		BytesPerSecond: v.Float("log.cleaner.io.max.bytes.per.second"),
		Backoff:        v.Millis("log.cleaner.backoff.ms"),
	}
}
