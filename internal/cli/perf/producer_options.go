package perf

import (
	"fmt"
	"slices"
	"strings"

	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
)

func ProducerCommand() tool.Command {
	return tool.Command{
		Name: "producer-perf-test", Script: "kafka-producer-perf-test", Summary: "Measure how fast records can be produced.",
		Build: buildProducerPerf,
	}
}

// producerPerfFlags are the options of kafka-producer-perf-test.
type producerPerfFlags struct {
	*tool.Flags
	connection                                     *client.Connection
	topic, records, throughput                     *tool.Flag
	recordSize, payloadFile, delimiter, monotonic  *tool.Flag
	props, property, config                        *tool.Flag
	printMetrics, transactionalID, transactionTime *tool.Flag
	warmup, interval                               *tool.Flag
}

func buildProducerPerf(flags *tool.Flags) tool.Action {
	flags.About = "This tool is used to verify the producer performance. To enable transactions, specify a transactional id (--transactional-id, or transactional.id as a property) or a duration (--transaction-duration-ms)."
	flags.Examples = []string{
		"kafka-producer-perf-test.sh --bootstrap-server localhost:9092 --topic orders --num-records 1000000 --record-size 100 --throughput -1",
		"kafka-producer-perf-test.sh --bootstrap-server localhost:9092 --topic orders --num-records 100000 --payload-file lines.txt --throughput 5000 --command-property acks=1 compression.type=lz4",
		"kafka-producer-perf-test.sh --bootstrap-server localhost:9092 --topic orders --num-records 100000 --record-size 1000 --throughput -1 --warmup-records 10000 --print-metrics",
	}
	flags.TakesWords() // --producer-props takes several arguments.
	flags.LastWins()
	c := client.NewConnection(flags)
	f := &producerPerfFlags{Flags: flags, connection: c}
	c.Bootstrap.Help += " It wins over bootstrap.servers among the properties."
	c.AllowsEmptyConfig = true
	c.IsComplete = func() bool { return c.Bootstrap.Seen() || c.Sets(client.BootstrapKey) }
	// These options take several key=value arguments. The parser assigns only the first to the
	// option, and leaves the others in Rest.
	c.Overrides = func() []string { return slices.Concat(f.property.Values(), f.props.Values(), f.Rest) }
	f.topic = f.String("topic", "topic", "Produce records to this topic.").Required()
	f.records = f.Long("num-records", "number", "How many records to produce.").Required()
	f.throughput = f.Float("throughput", "records/s", "Produce about this many records a second; -1 for no limit.").Required()
	f.recordSize = f.Int("record-size",
		"bytes", "The size of a record's value, which is random. Give exactly one of --record-size, --payload-file, --payload-monotonic.")
	f.payloadFile = f.String("payload-file", "file", "Take values at random from this file of UTF-8 text.")
	f.monotonic = f.Switch("payload-monotonic", "The values are 0, 1, 2, ...")
	f.delimiter = f.String("payload-delimiter", "text", "What separates the values in --payload-file: a regular expression.").Default(`\n`)
	f.property = f.String("command-property", "name=value ...",
		"Settings of the producer, like linger.ms=10 batch.size=32768. They win over the file's.").Repeatable()
	f.props = f.String("producer-props", "name=value ...", "(DEPRECATED) The same as --command-property.").Repeatable()
	f.config = c.DeprecatedConfig("producer.config")
	f.printMetrics = f.Switch("print-metrics", "Print metrics at the end.")
	f.transactionalID = f.String("transactional-id", "id", "Produce in transactions, with this id.")
	f.transactionTime = f.Long("transaction-duration-ms",
		"ms", "Commit a transaction after this time; 3000 if a transactional id is given. Without an id a random one is taken.")
	f.warmup = f.Long("warmup-records",
		"number", "Leave this many records at the beginning out of the steady-state statistics, which get their own line.").Default("0")
	f.interval = f.Long("reporting-interval", "ms", "How often to print progress.").Default("5000")
	return f.run
}

// properties merges the properties file, --command-property and --bootstrap-server. Later sources
// win.
func (f *producerPerfFlags) properties(io tool.IO) (map[string]string, error) {
	c := f.connection
	switch {
	case f.property.Seen() && f.props.Seen():
		return nil, tool.Usagef("--command-property and --producer-props cannot be specified together.")
	case c.Config.Seen() && f.config.Seen():
		return nil, tool.Usagef("--command-config and --producer.config cannot be specified together.")
	case !c.Bootstrap.Seen() && !f.property.Seen() && !f.props.Seen() && !f.config.Seen() && !c.Config.Seen():
		return nil, tool.Usagef(
			"At least one of --bootstrap-server, --command-property, --producer-props, --producer.config or --command-config must be specified.")
	}
	if f.props.Seen() {
		fmt.Fprintln(io.Out,
			"Option --producer-props has been deprecated and will be removed in a future version. Use --command-property instead.")
	}
	if f.config.Seen() {
		fmt.Fprintln(io.Out,
			"Option --producer.config has been deprecated and will be removed in a future version. Use --command-config instead.")
	}
	props, err := c.Properties()
	if err != nil {
		return nil, err
	}
	words := c.Overrides()
	for _, word := range words {
		if strings.Count(word, "=") != 1 || strings.HasPrefix(word, "=") {
			return nil, tool.Usagef("Invalid property: %s", tool.HideSecret(word))
		}
	}
	props, err = client.WithOverrides(props, words)
	if err != nil {
		return nil, err
	}
	if c.Bootstrap.Seen() {
		props["bootstrap.servers"] = c.Bootstrap.Value()
	}
	for key, value := range map[string]string{
		"client.id":         "perf-producer-client",
		"linger.ms":         "5",
		"buffer.memory":     "33554432",
		"partitioner.class": "",
	} {
		if _, set := props[key]; !set {
			props[key] = value
		}
	}
	return props, nil
}

func (f *producerPerfFlags) check() error {
	if !tool.ExactlyOne(f.recordSize, f.payloadFile, f.monotonic) {
		return tool.Usagef("Exactly one of --record-size, --payload-file or --payload-monotonic is required.")
	}
	for _, g := range []*tool.Flag{f.records, f.recordSize, f.transactionTime, f.interval} {
		if g.Seen() && g.Int64() <= 0 {
			return tool.Usagef("--%s should be greater than zero.", g.Name())
		}
	}
	if f.warmup.Int64() < 0 || f.warmup.Int64() >= f.records.Int64() {
		return tool.Usagef(
			"The value for --warmup-records must be between 0 (inclusive) and the number of records to produce, --num-records (exclusive).")
	}
	return nil
}
