package log

import (
	"errors"
	"fmt"
	"slices"

	"gregor/internal/base/memory"
	"gregor/internal/protocol/record"
)

// prepare checks a leader's batches, sets their timestamps, and compresses them again if the topic
// requires it. It needs no lock.
func (l *Log) prepare(records []byte, cfg *Config, origin Origin, nowMs int64) ([]byte, error) {
	rules := record.Rules{Compacted: cfg.CleanupCompact, LogAppendTime: cfg.LogAppendTime, NowMs: nowMs,
		BeforeMaxMs: cfg.TimestampBeforeMaxMs, AfterMaxMs: cfg.TimestampAfterMaxMs, MaxBytes: cfg.MaxMessageBytes,
		MaxRecordBytes: cfg.MaxDecompressedBytes, Topic: l.o.Topic, Partition: l.o.Partition}
	if len(records) == 0 {
		return nil, fmt.Errorf("%w: no batch to append", ErrInvalidRecord)
	}
	var rewritten []byte // rewritten stays nil until a batch is recompressed.
	for at := 0; at < len(records); {
		b, _, err := record.Next(records[at:])
		if err != nil {
			return nil, err
		}
		stored, err := l.prepareBatch(b, cfg, origin, &rules)
		if errors.Is(err, record.ErrMisnumbered) {
			if records, err = record.Renumber(records); err == nil {
				return l.prepare(records, cfg, origin, nowMs)
			}
		}
		switch {
		case err != nil:
			return nil, err
		case len(stored) > cfg.MaxMessageBytes && cfg.recompresses(b):
			return nil, fmt.Errorf("%w: the batch has %d bytes as %s, max.message.bytes is %d",
				ErrTooLarge, len(stored), cfg.CompressionType, cfg.MaxMessageBytes)
		case len(b) == len(records):
			return stored, nil
		case rewritten != nil:
			rewritten = append(rewritten, stored...)
		case stored.Codec() != b.Codec():
			rewritten = slices.Concat(records[:at], stored)
		}
		at += len(b)
	}
	if rewritten != nil {
		return rewritten, nil
	}
	return records, nil
}

// prepareBatch returns b, or a copy of it with the codec of the topic.
func (l *Log) prepareBatch(b record.Batch, cfg *Config, origin Origin, rules *record.Rules) (stored record.Batch, err error) {
	if origin != Client || b.Codec() == record.None && !cfg.recompresses(b) {
		return l.checkAndRecompress(b, cfg, origin, rules)
	}
	memory.WithCodec(func() { stored, err = l.checkAndRecompress(b, cfg, origin, rules) })
	return stored, err
}

func (l *Log) checkAndRecompress(b record.Batch, cfg *Config, origin Origin, rules *record.Rules) (record.Batch, error) {
	if origin == Client && cfg.recompresses(b) {
		return l.recompressor.ValidateAndRecompress(b, *rules, cfg.codec(), cfg.CompressionLevel)
	}
	if origin == Client {
		return b, record.ValidateProduced(b, *rules)
	}
	if len(b) > cfg.MaxMessageBytes {
		return nil, fmt.Errorf("%w: the batch has %d bytes, max.message.bytes is %d", ErrTooLarge, len(b), cfg.MaxMessageBytes)
	}
	if cfg.LogAppendTime && !b.IsControl() {
		b.SetLogAppendTime(rules.NowMs)
	}
	if cfg.recompresses(b) {
		return l.recompressor.Recompress(b, cfg.codec(), cfg.CompressionLevel)
	}
	return b, nil
}

// recompresses reports whether compression.type requires another codec than the batch has.
func (c *Config) recompresses(b record.Batch) bool {
	return c.CompressionType != "producer" && c.CompressionType != "" && !b.IsControl() && c.codec() != b.Codec()
}

func (c *Config) codec() record.Codec {
	if c.CompressionType == "uncompressed" {
		return record.None
	}
	codec, err := record.ParseCodec(c.CompressionType)
	if err != nil {
		return record.None
	}
	return codec
}

// hasRoom returns an error if the disk is too full for the batches. Transaction markers are always
// accepted, on followers too, because they help to free space: a segment cannot be tiered or
// compacted until the markers of its transactions are replicated.
func (l *Log) hasRoom(batches []byte, origin Origin) error {
	if l.o.Room == nil {
		return nil
	}
	err := l.o.Room(len(batches), origin)
	if err != nil && origin != Client && areMarkers(batches) {
		return nil
	}
	return err
}

func areMarkers(batches []byte) bool {
	for len(batches) > 0 {
		b, rest, err := record.Next(batches)
		if err != nil || !b.IsControl() {
			return false
		}
		batches = rest
	}
	return true
}
