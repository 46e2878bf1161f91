package log

import "math"

// Config is the configuration of one partition's log: the topic's values, or else the broker's defaults. It is immutable;
// SetConfig replaces it, perhaps during an append. So each operation loads it once. An append loads it twice: to check the
// records, and with the log locked, to write them.
type Config struct {
	SegmentBytes       int   // segment.bytes: a segment is rolled before it would grow beyond this
	SegmentMs          int64 // segment.ms
	SegmentJitterMs    int64 // segment.jitter.ms: random reduction of SegmentMs, so that not all logs roll at once
	SegmentIndexBytes  int   // segment.index.bytes: size of an active segment's index files
	IndexIntervalBytes int   // index.interval.bytes: at least so many bytes between two index entries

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
	CompressionLevel     int    // compression.{gzip,lz4,zstd}.level of that type; 0 is its default
	LogAppendTime        bool   // message.timestamp.type is LogAppendTime
	TimestampBeforeMaxMs int64  // message.timestamp.before.max.ms
	TimestampAfterMaxMs  int64  // message.timestamp.after.max.ms

	FlushMessages     int64 // flush.messages: fsync before an acknowledgement if so many records are not flushed
	FlushMs           int64 // flush.ms: longest time between two fsyncs
	FileDeleteDelayMs int64 // file.delete.delay.ms
	Preallocate       bool  // preallocate: a new segment file gets its full size at once

	Tiering Tiering
	// RemoteName is the name of the topic in the remote tier, if that is another one.
	RemoteName string

	// RestoredMs is when the topic has come back from the trash, and TrashedMs how long it was there. See RetentionMsAt.
	RestoredMs, TrashedMs int64

	provisional bool // see Provisional
}

// Provisional returns a copy of c for a log whose topic's settings are not known for certain. Such a log can be read and
// written, but the background work removes nothing from it: no segment by retention, no record by compaction, and no idle
// producer.
//
// Every log that is loaded from disk begins like this, because its directory does not say how long its records must be kept.
// Only SetConfig ends it. So a log keeps its records while the broker waits for the metadata, and for good if the metadata never
// names it.
func (c *Config) Provisional() *Config {
	p := *c
	p.provisional = true
	return &p
}

// RetentionMsAt returns RetentionMs, or -1 in the time after a restore from the trash. Nobody could read the records there, so they get
// that time again. It is at most RetentionMs, so that the log at most doubles.
func (c *Config) RetentionMsAt(nowMs int64) int64 {
	if c.TrashedMs > 0 && nowMs-c.RestoredMs < min(c.TrashedMs, c.RetentionMs) {
		return -1
	}
	return c.RetentionMs
}

// IsProvisional reports whether c comes from Provisional.
func (c *Config) IsProvisional() bool { return c.provisional }

// ForFuture returns a copy of c for a future log, without retention by time or size. A future log does not learn of changed
// settings while its move pauses, and records that it has deleted would be missing when it replaces the log. It still deletes the
// segments below its start, which the mover takes from the log.
func (c *Config) ForFuture() *Config {
	f := *c
	f.CleanupDelete = false
	f.Tiering.LocalRetentionMs = -1
	f.Tiering.LocalRetentionBytes = -1
	f.Tiering.DeleteOnDisable = false
	return &f
}

// DefaultConfig is Kafka's default for a topic.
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
	}
}

// segmentMs is segment.ms; for a compacted log at most max.compaction.lag.ms, because the active segment is not compacted.
func (c *Config) segmentMs() int64 {
	if c.CleanupCompact && c.MaxCompactionLagMs > 0 {
		return min(c.SegmentMs, c.MaxCompactionLagMs)
	}
	return c.SegmentMs
}
