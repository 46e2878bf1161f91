package console

import (
	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
)

type producerFlags struct {
	*tool.Flags
	connection                               *client.Connection
	topic, sync, codec, reader               *tool.Flag
	readerProperty, readerConfig, property   *tool.Flag
	linger, acks, requestTimeout, maxBlock   *tool.Flag
	retries, retryBackoff, expiry            *tool.Flag
	bufferMemory, batchSize, partitionMemory *tool.Flag
	socketBuffer                             *tool.Flag
}

func ProducerCommand() tool.Command {
	return tool.Command{
		Name: "console-producer", Script: "kafka-console-producer", Summary: "Send each line of standard input to a topic.",
		Raw: true, Build: buildConsoleProducer,
	}
}

func buildConsoleProducer(flags *tool.Flags) tool.Action {
	flags.About = "This tool helps to read data from standard input and publish it to Kafka.\nEvery line is one record and is sent at once. Lines without a key go to the partitions in turn."
	flags.Examples = []string{
		"kafka-console-producer.sh --bootstrap-server localhost:9092 --topic orders",
		"kafka-console-producer.sh --bootstrap-server localhost:9092 --topic orders --reader-property parse.key=true --reader-property key.separator=:",
		"kafka-console-producer.sh --bootstrap-server localhost:9092 --topic orders --reader-property parse.headers=true",
		"kafka-console-producer.sh --bootstrap-server localhost:9092 --topic orders --compression-codec zstd --sync < lines.txt",
		"kafka-console-producer.sh --bootstrap-server localhost:9092 --topic orders --command-property partitioner.class=org.apache.kafka.clients.producer.UniformStickyPartitioner",
	}
	f := &producerFlags{Flags: flags, connection: client.NewConnection(flags, "producer.config")}
	f.Alias(f.connection.Bootstrap, "broker-list")
	f.topic = f.String("topic", "topic", "REQUIRED: The topic to send to.")
	f.property = f.String("command-property", "key=value",
		"A setting of the producer, for example partitioner.class=... It wins over --command-config. May be repeated.").Repeatable()
	f.Alias(f.property, "producer-property")
	f.readerProperty = f.String("reader-property", "key=value",
		"How to read a line. May be repeated.\nparse.key=false, parse.headers=false, ignore.error=false,\nkey.separator=\\t, headers.delimiter=\\t, headers.separator=',', headers.key.separator=':',\nnull.marker= (a key, value or header value equal to it becomes null).\nWith both: h1:v1,h2:v2<TAB>key<TAB>value\nTo encode JSON with a registry: schema.registry.url, and value.schema, value.schema.file, value.schema.id or nothing for the latest schema; value.refs, the same with key.*, key.serializer, auto.register.schemas, basic.auth.user.info, schema.registry.ssl.*").
		Repeatable()
	f.Alias(f.readerProperty, "property")
	f.readerConfig = f.String("reader-config", "file", "A properties file with the same settings as --reader-property.")
	f.reader = f.String("line-reader",
		"class", "What reads the lines: Kafka's LineMessageReader, or Confluent's reader for Avro, Protobuf or JSON Schema.").
		Default("org.apache.kafka.tools.LineMessageReader")
	f.sync = f.Switch("sync", "Wait for each record's acknowledgement before the next line is read.")
	f.codec = f.String("compression-codec", "codec", "none, gzip, snappy, lz4 or zstd; gzip if no value is given.").OptionalArg()
	f.acks = f.String("request-required-acks",
		"acks", "Which replicas must have a record before it counts as sent: all (or -1), 1 (the leader), 0 (nobody).").Default("-1")
	f.linger = f.Long("timeout", "ms",
		"How long a record may wait for others to share its batch (linger.ms). Without this option a line is sent at once.")
	f.requestTimeout = f.Int("request-timeout-ms",
		"ms", "How long the broker may wait for the acknowledgements of a request.").Default("1500")
	f.maxBlock = f.Long("max-block-ms", "ms", "How long to wait for the topic to be known (max.block.ms).").Default("60000")
	f.retries = f.Int("message-send-max-retries",
		"number", "How often a record is sent again before it is given up (retries). Without this option: until delivery.timeout.ms.")
	f.retryBackoff = f.Long("retry-backoff-ms", "ms", "The pause before a retry (retry.backoff.ms).").Default("100")
	f.expiry = f.Long("metadata-expiry-ms", "ms", "How old metadata may get (metadata.max.age.ms).").Default("300000")
	f.bufferMemory = f.Long("max-memory-bytes", "bytes", "How much memory waiting records may take (buffer.memory).").Default("33554432")
	f.batchSize = f.Int("batch-size", "bytes", "No effect here (batch.size): a batch closes when it is sent.").Default("16384")
	f.partitionMemory = f.Int("max-partition-memory-bytes", "bytes", "No effect here (batch.size, deprecated).").Default("16384")
	f.socketBuffer = f.Int("socket-buffer-size", "bytes", "No effect here (send.buffer.bytes).").Default("102400")
	return f.run
}

// properties returns the producer's settings. As in Kafka, --command-property overrides the file,
// and the tool's own options override both.
func (f *producerFlags) properties() (map[string]string, error) {
	props, err := f.connection.Properties()
	if err != nil {
		return nil, err
	}
	if props, err = client.WithOverrides(props, f.property.Values()); err != nil {
		return nil, err
	}
	for key, flag := range map[string]*tool.Flag{
		"acks": f.acks, "linger.ms": f.linger, "max.block.ms": f.maxBlock, "retries": f.retries,
		"retry.backoff.ms": f.retryBackoff, "metadata.max.age.ms": f.expiry, "buffer.memory": f.bufferMemory,
	} {
		if _, set := props[key]; flag.Has() && (flag.Seen() || !set) {
			props[key] = flag.Value()
		}
	}
	if f.requestTimeout.Seen() {
		props["request.timeout.ms"] = f.requestTimeout.Value()
	}
	if f.codec.Seen() {
		props["compression.type"] = f.codec.Value()
		if f.codec.Value() == "" {
			props["compression.type"] = "gzip"
		}
	}
	if props["client.id"] == "" {
		props["client.id"] = "console-producer"
	}
	return props, nil
}
