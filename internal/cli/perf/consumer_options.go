package perf

import (
	"fmt"
	"math/rand/v2"

	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
)

func ConsumerCommand() tool.Command {
	return tool.Command{
		Name: "consumer-perf-test", Script: "kafka-consumer-perf-test", Summary: "Measure how fast records can be consumed.",
		Build: buildConsumerPerf,
	}
}

// consumerPerfFlags are the options of kafka-consumer-perf-test.
type consumerPerfFlags struct {
	*tool.Flags
	connection                              *client.Connection
	topic, include, group                   *tool.Flag
	records, messages, timeout, interval    *tool.Flag
	fetchSize, fromLatest, socketBuffer     *tool.Flag
	property                                *tool.Flag
	detailed, hideHeader, metrics, dateForm *tool.Flag
}

func buildConsumerPerf(flags *tool.Flags) tool.Action {
	flags.About = "This tool is used to verify the consumer performance."
	flags.Examples = []string{
		"kafka-consumer-perf-test.sh --bootstrap-server localhost:9092 --topic orders --num-records 1000000",
		"kafka-consumer-perf-test.sh --bootstrap-server localhost:9092 --topic orders --num-records 1000000 --show-detailed-stats --reporting-interval 1000",
	}
	f := &consumerPerfFlags{Flags: flags, connection: client.NewConnection(flags, "consumer.config")}
	f.Alias(f.connection.Bootstrap, "broker-list")
	f.topic = f.String("topic", "topic", "The topic to consume from.")
	f.include = f.String("include", "regex", "A regular expression for the topics to consume from.")
	f.group = f.String("group", "group id", "The group to consume with; perf-consumer- and a random number if missing.")
	f.records = f.Long("num-records", "count", "How many records to consume.")
	f.messages = f.Long("messages", "count", "(DEPRECATED) The same as --num-records.")
	f.timeout = f.Long("timeout", "ms", "The longest time between two records.").OptionalArg().Default("10000")
	f.interval = f.Long("reporting-interval", "ms", "How often to print progress with --show-detailed-stats.").Default("5000")
	f.fetchSize = f.Int("fetch-size", "bytes", "How much to fetch from a partition at a time.").Default("1048576")
	f.fromLatest = f.Switch("from-latest", "Begin with the latest record if the group has committed no offset.")
	f.socketBuffer = f.Int("socket-buffer-size", "bytes", "No effect here (receive.buffer.bytes).").Default("2097152")
	f.property = f.String("command-property", "key=value",
		"A setting of the consumer. It wins over --command-config. May be repeated.").Repeatable()
	f.detailed = f.Switch("show-detailed-stats", "Print statistics for each reporting interval.")
	f.hideHeader = f.Switch("hide-header", "Print no header.")
	f.metrics = f.Switch("print-metrics", "Print metrics at the end.")
	f.dateForm = f.String("date-format", "format", "The form of times, as java.text.SimpleDateFormat has it.").
		Default("yyyy-MM-dd HH:mm:ss:SSS")
	return f.run
}

// properties merges the properties file, --command-property, and the settings derived from the
// tool's options.
func (f *consumerPerfFlags) properties() (map[string]string, error) {
	props, err := f.connection.Properties()
	if err != nil {
		return nil, err
	}
	if props, err = client.WithOverrides(props, f.property.Values()); err != nil {
		return nil, err
	}
	props["max.partition.fetch.bytes"] = f.fetchSize.Value()
	props["auto.offset.reset"] = "earliest"
	if f.fromLatest.Seen() {
		props["auto.offset.reset"] = "latest"
	}
	props["group.id"] = f.group.Value()
	if !f.group.Seen() {
		props["group.id"] = fmt.Sprintf("perf-consumer-%d", rand.IntN(100_000))
	}
	if props["client.id"] == "" {
		props["client.id"] = "perf-consumer-client"
	}
	return props, nil
}

func (f *consumerPerfFlags) check(io tool.IO) error {
	switch {
	case f.topic.Seen() == f.include.Seen():
		return tool.Usagef("Exactly one of the following arguments is required: [topic], [include]")
	case f.messages.Seen() == f.records.Seen():
		return tool.Usagef("Exactly one of the following arguments is required: [messages], [num-records]")
	case f.interval.Int64() <= 0:
		return tool.Usagef("Reporting interval must be greater than 0.")
	}
	if err := tool.Require(f.connection.Bootstrap); err != nil {
		return err
	}
	if f.messages.Seen() {
		fmt.Fprintln(io.Out, "Warning: --messages is deprecated. Use --num-records instead.")
	}
	return nil
}
