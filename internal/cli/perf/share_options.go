package perf

import (
	"cmp"
	"fmt"

	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
)

// ShareConsumerCommand returns the command kafka-share-consumer-perf-test.
func ShareConsumerCommand() tool.Command {
	return tool.Command{
		Name: "share-consumer-perf-test", Script: "kafka-share-consumer-perf-test",
		Summary: "Measure how fast a share group consumes records.",
		Build:   buildSharePerf,
	}
}

// sharePerfFlags are the options of kafka-share-consumer-perf-test.
type sharePerfFlags struct {
	*tool.Flags
	connection                           *client.Connection
	oldConfig, property, fetchSize       *tool.Flag
	topic, group, threads                *tool.Flag
	records, messages, timeout, interval *tool.Flag
	detailed, eachConsumer               *tool.Flag
	hideHeader, metrics, dateForm        *tool.Flag
}

func buildSharePerf(flags *tool.Flags) tool.Action {
	flags.About = "Measures how fast the members of a share group consume and acknowledge records. A new share group begins at the\n" +
		"end of the topic. To read the records that are already there, change its setting first, as in the example."
	flags.Examples = []string{
		"kafka-configs.sh --bootstrap-server localhost:9092 --alter --group perf-share-consumer --add-config share.auto.offset.reset=earliest",
		"kafka-share-consumer-perf-test.sh --bootstrap-server localhost:9092 --topic orders --num-records 1000000 --threads 4",
	}
	f := &sharePerfFlags{Flags: flags, connection: client.NewConnection(flags)}
	f.oldConfig = f.connection.DeprecatedConfig("consumer.config")
	f.property = f.String("command-property", "key=value",
		"A setting of the consumers. It wins over --command-config. May be repeated.").Repeatable()
	f.topic = f.String("topic", "topic", "REQUIRED: The topic to consume from.")
	f.group = f.String("group", "group id", "The share group.").Default("perf-share-consumer")
	f.threads = f.Int("threads", "count", "How many consumers share the records.").Default("1")
	f.records = f.Long("num-records", "count", "REQUIRED: How many records to consume.")
	f.messages = f.Long("messages", "count", "(DEPRECATED) The same as --num-records.")
	f.timeout = f.Long("timeout", "ms", "The longest time between two records.").OptionalArg().Default("10000")
	f.interval = f.Long("reporting-interval", "ms", "How often to print progress with --show-detailed-stats.").Default("5000")
	f.fetchSize = f.Int("fetch-size", "bytes", "How much to fetch with one request.").Default("1048576")
	f.Int("socket-buffer-size", "bytes", "No effect here (receive.buffer.bytes).").Default("2097152")
	f.detailed = f.Switch("show-detailed-stats", "Print statistics for each reporting interval.")
	f.eachConsumer = f.Switch("show-consumer-stats", "Print the totals of each consumer.")
	f.hideHeader = f.Switch("hide-header", "Print no header.")
	f.metrics = f.Switch("print-metrics", "Print metrics at the end.")
	f.dateForm = f.String("date-format", "format", "The form of times, as java.text.SimpleDateFormat has it.").
		Default("yyyy-MM-dd HH:mm:ss:SSS")
	return f.run
}

func (f *sharePerfFlags) check(io tool.IO) error {
	if err := cmp.Or(tool.Require(f.topic, f.connection.Bootstrap), tool.Exclude(f.oldConfig, f.connection.Config)); err != nil {
		return err
	}
	switch {
	case f.messages.Seen() == f.records.Seen():
		return tool.Usagef("Exactly one of the following arguments is required: [messages], [num-records]")
	case f.interval.Int64() <= 0:
		return tool.Usagef("Reporting interval must be greater than 0.")
	case f.threads.Int() <= 0:
		return tool.Usagef("--threads should be greater than zero.")
	case f.group.Value() == "" || f.topic.Value() == "":
		return tool.Usagef("--group and --topic must not be empty.")
	}
	if f.messages.Seen() {
		fmt.Fprintln(io.Out, "Warning: --messages is deprecated. Use --num-records instead.")
		f.records = f.messages
	}
	if f.oldConfig.Seen() {
		fmt.Fprintln(io.Out, "Warning: --consumer.config is deprecated. Use --command-config instead.")
	}
	return nil
}

func (f *sharePerfFlags) properties() (map[string]string, error) {
	props, err := f.connection.Properties()
	if err != nil {
		return nil, err
	}
	props, err = client.WithOverrides(props, f.property.Values())
	if err != nil {
		return nil, err
	}
	props["group.id"] = f.group.Value()
	props["fetch.max.bytes"] = f.fetchSize.Value()
	props["client.id"] = cmp.Or(props["client.id"], "perf-share-consumer-client")
	// franz-go may send a fetch before it has acknowledged the records of the previous fetch. If
	// the partition is at its limit of locked records, the new fetch waits for the full
	// fetch.max.wait.ms. With Java's default of 500 ms the test would mostly measure these waits.
	props["fetch.max.wait.ms"] = cmp.Or(props["fetch.max.wait.ms"], "10")
	return props, nil
}
