package client

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// ProducerOptions translates Kafka's producer properties into client options.
func ProducerOptions(props map[string]string) ([]kgo.Opt, error) {
	if err := errors.Join(checkInterceptors(props), checkSerializers(props)); err != nil {
		return nil, err
	}
	partitioner, err := PartitionerFor(props)
	if err != nil {
		return nil, err
	}
	opts := []kgo.Opt{kgo.RecordPartitioner(partitioner), kgo.AllowAutoTopicCreation()}
	switch codec := strings.TrimSpace(props["compression.type"]); codec {
	case "", "none":
		opts = append(opts, kgo.ProducerBatchCompression(kgo.NoCompression()))
	case "gzip":
		opts = append(opts, kgo.ProducerBatchCompression(kgo.GzipCompression()))
	case "snappy":
		opts = append(opts, kgo.ProducerBatchCompression(kgo.SnappyCompression()))
	case "lz4":
		opts = append(opts, kgo.ProducerBatchCompression(kgo.Lz4Compression()))
	case "zstd":
		opts = append(opts, kgo.ProducerBatchCompression(kgo.ZstdCompression()))
	default:
		return nil, BadValue("compression.type", codec, "none, gzip, snappy, lz4, zstd")
	}
	idempotent := !strings.EqualFold(props["enable.idempotence"], "false")
	switch acks := strings.TrimSpace(props["acks"]); acks {
	case "", "all", "-1":
		opts = append(opts, kgo.RequiredAcks(kgo.AllISRAcks()))
	case "1":
		opts, idempotent = append(opts, kgo.RequiredAcks(kgo.LeaderAck())), false
	case "0":
		opts, idempotent = append(opts, kgo.RequiredAcks(kgo.NoAck())), false
	default:
		return nil, BadValue("acks", acks, "all, -1, 0, 1")
	}
	if !idempotent {
		opts = append(opts, kgo.DisableIdempotentWrite())
	}
	for key, use := range map[string]func(int64) kgo.Opt{
		"linger.ms":           func(n int64) kgo.Opt { return kgo.ProducerLinger(time.Duration(n) * time.Millisecond) },
		"retries":             func(n int64) kgo.Opt { return kgo.RecordRetries(int(n)) },
		"delivery.timeout.ms": func(n int64) kgo.Opt { return kgo.RecordDeliveryTimeout(time.Duration(n) * time.Millisecond) },
		"request.timeout.ms":  func(n int64) kgo.Opt { return kgo.ProduceRequestTimeout(time.Duration(n) * time.Millisecond) },
		"max.request.size":    func(n int64) kgo.Opt { return kgo.ProducerBatchMaxBytes(int32(n)) },
		"buffer.memory":       func(n int64) kgo.Opt { return kgo.MaxBufferedBytes(int(n)) },
		"retry.backoff.ms": func(n int64) kgo.Opt {
			return kgo.RetryBackoffFn(func(int) time.Duration { return time.Duration(n) * time.Millisecond })
		},
	} {
		text, set := props[key]
		if !set {
			text = map[string]string{"delivery.timeout.ms": "120000", "max.request.size": "1048576", "linger.ms": "0"}[key]
		}
		if text == "" {
			continue
		}
		n, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
		if err != nil || n < 0 {
			return nil, BadValue(key, text, "a number, 0 or more")
		}
		// As in Kafka, retries has no effect with acks=0. The client library would count each
		// attempt to find a leader, although it has not sent the records yet.
		if key != "retries" || !IsUnacknowledged(props) {
			opts = append(opts, use(n))
		}
	}
	return opts, nil
}

// IsUnacknowledged reports whether a producer has acks=0, so that no broker answers its records.
func IsUnacknowledged(props map[string]string) bool { return strings.TrimSpace(props["acks"]) == "0" }

func BadValue(key, value, valid string) error {
	//nolint:staticcheck // Kafka's words
	return fmt.Errorf("Invalid value %s for configuration %s: must be one of: %s", value, key, valid)
}
