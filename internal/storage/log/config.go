package log

import "math"

// Config holds the topic's settings for one log, with the broker's defaults filled in. A Config is
// immutable. SetConfig can replace it at any time, so each operation loads the pointer once. Only
// an append loads it twice: to validate the batches, and again under the lock to write them.
type Config struct {
	SegmentBytes       int   // segment.bytes: a segment is rolled before it would grow beyond this
	SegmentMs          int64 // segment.ms
	SegmentJitterMs    int64 // segment.jitter.ms: random reduction of SegmentMs, so that not all logs roll at once
	SegmentIndexBytes  int   // segment.index.bytes: size of an active segment's index files
	IndexIntervalBytes int   // index.interval.bytes: minimum distance between two index entries

	RetentionBytes int64 // retention.bytes; -1 is no limit
	RetentionMs    int64 // retention.ms; -1 is no limit
	CleanupDelete  bool  // cleanup.policy contains delete
	CleanupCompact bool  // cleanup.policy contains compact

	MinCleanableRatio  float64 // min.cleanable.dirty.ratio: a log with a smaller dirty part is not compacted
	MinCompactionLagMs int64   // min.compaction.lag.ms: younger records are not compacted
	MaxCompactionLagMs int64   // max.compaction.lag.ms: older records are compacted soon
	DeleteRetentionMs  int64   // delete.retention.ms: how long compaction keeps a tombstone

	MaxMessageBytes      int    // max.message.bytes: limit of one batch
	MaxDecompressedBytes int    // max.decompressed.message.bytes: limit of one record in a compressed batch; 0: none
	CompressionType      string // compression.type: "producer", "uncompressed", "gzip", "snappy", "lz4", "zstd"
	CompressionLevel     int    // compression.{gzip,lz4,zstd}.level; 0 selects the codec's default
	LogAppendTime        bool   // message.timestamp.type is LogAppendTime
	TimestampBeforeMaxMs int64  // message.timestamp.before.max.ms
	TimestampAfterMaxMs  int64  // message.timestamp.after.max.ms

	FlushMessages     int64 // flush.messages: number of unflushed records at which an append waits for fsync
	FlushMs           int64 // flush.ms: longest time between two fsyncs
	FileDeleteDelayMs int64 // file.delete.delay.ms
	Preallocate       bool  // preallocate: a new segment file gets its full size at once

	// ProducerExpirationMs is the broker's producer.id.expiration.ms.
	ProducerExpirationMs int64

	Tiering Tiering
	// RemoteName is the topic's name in the remote store, or "" if that equals the local name. The
	// two differ when a deleted topic is restored under a new name.
	RemoteName string

	// RestoredMs is the time at which the topic was restored from the trash, and TrashedMs is how
	// long it was in the trash. See RetentionMsAt.
	RestoredMs, TrashedMs int64

	provisional bool // provisional suspends retention and compaction; see Provisional.
}

// Provisional returns a copy of c for a log whose topic settings are not known for certain. Such a
// log can be read and written, but retention, compaction and producer expiry skip it.
//
// Every log that is loaded from disk starts with a provisional configuration, because its files do
// not record the retention settings. Only SetConfig replaces it. So a log keeps its records while
// the broker waits for the metadata, and forever if the metadata never mentions the log.
func (c *Config) Provisional() *Config {
	p := *c
	p.provisional = true
	return &p
}

// RetentionMsAt returns RetentionMs, or -1 (no limit) during a grace period after the topic was
// restored from the trash. The grace period lasts as long as the topic was in the trash, to make up
// for the time in which consumers could not read it. The period is capped at RetentionMs, so that
// the log at most doubles in size.
func (c *Config) RetentionMsAt(nowMs int64) int64 {
	if c.TrashedMs > 0 && nowMs-c.RestoredMs < min(c.TrashedMs, c.RetentionMs) {
		return -1
	}
	return c.RetentionMs
}

// IsProvisional reports whether c comes from Provisional.
func (c *Config) IsProvisional() bool { return c.provisional }

// ForFuture returns a copy of c without retention by time or size. It is for a future log, the
// target of a move between directories. While the move is paused, the future log gets no new
// settings. With an outdated retention, it could delete records that the current log keeps.
//
// The future log still deletes the segments below its start offset, which follows the start offset
// of the current log.
func (c *Config) ForFuture() *Config {
	f := *c
	f.CleanupDelete = false
	f.FlushMessages = math.MaxInt64 // The copy is flushed before it replaces the log.
	f.Tiering.LocalRetentionMs = -1
	f.Tiering.LocalRetentionBytes = -1
	f.Tiering.DeleteOnDisable = false
	return &f
}

// DefaultConfig returns Apache Kafka's defaults for a topic.
func DefaultConfig() *Config {
	return &Config{
		SegmentBytes:         1 << 30,
		SegmentMs:            7 * 24 * 3600 * 1000,
		SegmentIndexBytes:    10 << 20,
		IndexIntervalBytes:   4096,
		RetentionBytes:       -1,
		RetentionMs:          7 * 24 * 3600 * 1000,
		CleanupDelete:        true,
		MinCleanableRatio:    0.5,
		MaxCompactionLagMs:   math.MaxInt64,
		DeleteRetentionMs:    24 * 3600 * 1000,
		MaxMessageBytes:      1<<20 + 12,
		CompressionType:      "producer",
		TimestampBeforeMaxMs: math.MaxInt64,
		TimestampAfterMaxMs:  3600 * 1000,
		FlushMessages:        math.MaxInt64,
		FlushMs:              math.MaxInt64,
		FileDeleteDelayMs:    60_000,
		ProducerExpirationMs: 24 * 3600 * 1000,
	}
}

// producersExpiredAt returns the newest timestamp of a producer that has expired at the given time.
// No producer expires under a provisional configuration, because the metadata may have a longer
// producer.id.expiration.ms than the properties file.
func (c *Config) producersExpiredAt(nowMs int64) int64 {
	if c.provisional {
		return math.MinInt64
	}
	return nowMs - c.ProducerExpirationMs
}

// segmentMs returns segment.ms. For a compacted log, the result is capped at max.compaction.lag.ms,
// because the active segment is never compacted.
func (c *Config) segmentMs() int64 {
	if c.CleanupCompact && c.MaxCompactionLagMs > 0 {
		return min(c.SegmentMs, c.MaxCompactionLagMs)
	}
	return c.SegmentMs
}
