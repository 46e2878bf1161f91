package distant

import (
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	h "gregor/bench/harness"
)

// variation describes the clients, the topic and the conditions of a case of Variations.
type variation struct {
	name, text  string
	options     []kgo.Opt // of the measured client, after the defaults of run.client
	topic       []string  // the topic's settings: keys and values in turn
	partitions  int       // 0 means 6
	recordBytes int       // 0 means 1,000
	farBrokers  bool      // the brokers are distant from each other
	farClient   bool      // the measured client is distant from the brokers, as they are from each other
	slowSyncs   bool
	tls         bool
}

func options(all ...kgo.Opt) []kgo.Opt { return all }

func codec(c kgo.CompressionCodec) []kgo.Opt { return options(kgo.ProducerBatchCompression(c)) }

func inFlight(n int) []kgo.Opt {
	return options(kgo.DisableIdempotentWrite(), kgo.MaxProduceRequestsInflightPerBroker(n))
}

var (
	singleRecords = options(kgo.ProducerBatchMaxBytes(1200), kgo.ProducerLinger(0))
	largeBatches  = options(kgo.ProducerBatchMaxBytes(1_000_000), kgo.ProducerLinger(50*time.Millisecond))
	smallFetches  = options(kgo.FetchMaxPartitionBytes(1))
	largeFetches  = options(kgo.FetchMaxPartitionBytes(50 << 20))
	leastBytes    = options(kgo.FetchMinBytes(64 << 10))
)

// producing varies a producer at full speed, on a topic with three replicas.
var producing = []variation{
	{name: "single", text: "batches of one record, `linger.ms=0`", options: singleRecords},
	{name: "tiny", text: "records of 20 bytes", recordBytes: 20},
	{name: "large", text: "batches of 1 MB, `linger.ms=50`", options: largeBatches},
	{name: "huge", text: "records of 900 KB", options: largeBatches, recordBytes: 900_000},
	{name: "wide", text: "300 partitions", partitions: 300},
	{name: "in-flight-1", text: "no idempotence, one request in flight", options: inFlight(1)},
	{name: "acks-1", text: "no idempotence, `acks=1`", options: append(inFlight(5), kgo.RequiredAcks(kgo.LeaderAck()))},
	{name: "gzip", text: "gzip", options: codec(kgo.GzipCompression())},
	{name: "snappy", text: "snappy", options: codec(kgo.SnappyCompression())},
	{name: "lz4", text: "lz4", options: codec(kgo.Lz4Compression())},
	{name: "zstd", text: "zstd", options: codec(kgo.ZstdCompression())},
	{name: "to-gzip", text: "stored as gzip", topic: []string{"compression.type", "gzip"}},
	{name: "to-lz4", text: "stored as lz4", topic: []string{"compression.type", "lz4"}},
	{name: "to-zstd", text: "stored as zstd", topic: []string{"compression.type", "zstd"}},
	{name: "to-plain", text: "lz4 stored uncompressed", options: codec(kgo.Lz4Compression()),
		topic: []string{"compression.type", "uncompressed"}},
	{name: "append-time", text: "lz4 with `LogAppendTime`", options: codec(kgo.Lz4Compression()),
		topic: []string{"message.timestamp.type", "LogAppendTime"}},
	{name: "segments", text: "segments of 1 MiB, slow syncs", topic: []string{"segment.bytes", "1048576"}, slowSyncs: true},
	{name: "compacted", text: "compacted segments of 1 MiB, slow syncs", slowSyncs: true,
		topic: []string{"segment.bytes", "1048576", "cleanup.policy", "compact"}},
	{name: "flush-1", text: "`flush.messages=1`, 30 partitions, slow syncs", partitions: 30, slowSyncs: true,
		topic: []string{"flush.messages", "1"}},
	{name: "flush-1000", text: "`flush.messages=1000`, slow syncs", topic: []string{"flush.messages", "1000"}, slowSyncs: true},
	{name: "flush-ms", text: "`flush.ms=100`, slow syncs", topic: []string{"flush.ms", "100"}, slowSyncs: true},
	{name: "far-brokers", text: "distant brokers", farBrokers: true},
	{name: "far-in-flight-1", text: "distant brokers, one request in flight", options: inFlight(1), farBrokers: true},
	{name: "far-in-flight-50", text: "distant brokers, 50 requests in flight", options: inFlight(50), farBrokers: true},
	{name: "far-client", text: "a distant client", farClient: true},
	{name: "far-large", text: "a distant client, batches of 1 MB", options: largeBatches, farClient: true},
	{name: "far-tls", text: "a distant client with TLS, batches of 1 MB", options: largeBatches, farClient: true, tls: true},
}

// consuming varies a consumer of old records.
var consuming = []variation{
	{name: "small", text: "`max.partition.fetch.bytes=1`", options: smallFetches},
	{name: "large", text: "`max.partition.fetch.bytes` of 50 MB", options: largeFetches},
	{name: "wide", text: "500 partitions, `max.partition.fetch.bytes=1`", options: smallFetches, partitions: 500},
	{name: "wide-tls", text: "500 partitions, `max.partition.fetch.bytes=1`, TLS", options: smallFetches, partitions: 500, tls: true},
	{name: "segments", text: "segments of 1 MiB", options: largeFetches, topic: []string{"segment.bytes", "1048576"}},
	{name: "far", text: "a distant client", farClient: true},
	{name: "far-tls", text: "a distant client with TLS, 50 MB at once", options: largeFetches, farClient: true, tls: true},
}

// following varies a consumer of the newest records.
var following = []variation{
	{name: "wide", text: "300 partitions", partitions: 300},
	{name: "min-bytes", text: "`fetch.min.bytes` of 64 KB", options: leastBytes},
	{name: "far-brokers", text: "distant brokers", farBrokers: true},
	{name: "far-client", text: "a distant client", farClient: true},
	{name: "far-min-bytes", text: "a distant client, `fetch.min.bytes` of 64 KB", options: leastBytes, farClient: true},
}

// Variations returns the suite that varies the settings of clients and topics. Its only goal is
// that gregor is nowhere much worse than Apache Kafka. Package cases has TLS and large compressed
// batches on loopback.
func Variations(s Settings) Suite {
	suite := Suite{settings: s}
	add := func(kind string, v variation, measure func(*run, variation) error, rows ...h.Row) {
		b := benchmark{name: "settings-" + kind + v.name, measure: func(r *run) error { return measure(r, v) }, rows: rows}
		if v.farBrokers || v.farClient {
			b.roundTrip = s.RoundTrip
		}
		suite.cases = append(suite.cases, b)
	}
	// The client shares the processors and may limit a rate, so the brokers' time has a row too.
	cpu := func(text string) h.Row {
		return h.Compared(text+": processor time for a record", recordCPU, "µs", level)
	}
	rate := func(text string) []h.Row { return []h.Row{h.Compared(text, h.Records, h.Records, level), cpu(text)} }
	for _, v := range producing {
		add("produce-", v, produce, rate("produce, "+v.text)...)
	}
	for _, v := range consuming {
		add("fetch-", v, consume, rate("consume, "+v.text)...)
	}
	committed := variation{name: "committed", options: options(kgo.FetchIsolationLevel(kgo.ReadCommitted()))}
	add("fetch-", committed, consumeCommitted, rate("consume, `read_committed`, a third of the transactions aborted")...)
	for _, v := range following {
		text := "producer to consumer, " + v.text
		add("tail-", v, followTail, h.Compared(text, h.Deliver50, "ms", level), cpu(text))
	}
	add("", variation{name: "compaction"}, compact, h.Compared("compact 50 small partitions, slow syncs", seconds, seconds, level))
	add("", variation{name: "new-topic", farBrokers: true}, newTopics,
		h.Compared("a new topic to its first record, distant brokers, slow syncs", h.Millis, "ms", level))
	for _, balancer := range []kgo.GroupBalancer{kgo.RangeBalancer(), kgo.CooperativeStickyBalancer()} {
		v := variation{name: balancer.ProtocolName(), options: options(kgo.Balancers(balancer)), partitions: 120, farClient: true}
		add("join-", v, joinGroup, h.Compared("a distant member joins a group, "+v.name+", slow syncs", h.Millis, "ms", level))
	}
	return suite
}
