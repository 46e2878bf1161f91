package console

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"

	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"

	"github.com/twmb/franz-go/pkg/kgo"
)

type consumerFlags struct {
	readerFlags
	include, partition, offset, fromBeginning, isolation *tool.Flag
}

func ConsumerCommand() tool.Command {
	return tool.Command{
		Name: "console-consumer", Script: "kafka-console-consumer", Summary: "Print the records of topics.",
		Raw: true, Build: buildConsoleConsumer,
	}
}

func buildConsoleConsumer(flags *tool.Flags) tool.Action {
	flags.About = "This tool helps to read data from Kafka topics and outputs it to standard output.\nIt ends with Ctrl-C, after --max-messages records, or when --timeout-ms passed without one."
	flags.Examples = []string{
		"kafka-console-consumer.sh --bootstrap-server localhost:9092 --topic orders --from-beginning",
		"kafka-console-consumer.sh --bootstrap-server localhost:9092 --topic orders --group billing",
		"kafka-console-consumer.sh --bootstrap-server localhost:9092 --topic orders --group billing --command-property group.protocol=consumer",
		"kafka-console-consumer.sh --bootstrap-server localhost:9092 --topic orders --partition 0 --offset 100 --max-messages 10",
		"kafka-console-consumer.sh --bootstrap-server localhost:9092 --topic orders --from-beginning --timeout-ms 1000 --formatter-property print.key=true --formatter-property print.partition=true",
		"kafka-console-consumer.sh --bootstrap-server localhost:9092 --include 'orders-.*'",
		"kafka-console-consumer.sh --bootstrap-server localhost:9092 --topic __consumer_offsets --from-beginning --formatter org.apache.kafka.tools.consumer.OffsetsMessageFormatter",
	}
	f := &consumerFlags{readerFlags: readerFlags{Flags: flags, connection: client.NewConnection(flags, "consumer.config")}}
	f.topic = f.String("topic", "topic", "The topic to read.")
	f.include = f.String("include", "regex", "A regular expression for the topics to read.")
	f.Alias(f.include, "whitelist")
	f.partition = f.Int("partition", "partition",
		"Read only this partition, without a group; from its end unless --offset or --from-beginning says otherwise.")
	f.offset = f.String("offset", "offset", "With --partition: where to begin: an offset, earliest, or latest.").Default("latest")
	f.fromBeginning = f.Switch("from-beginning", "Begin with the earliest record if the group has committed no offset.")
	f.group = f.String("group", "group id",
		"The consumer group to join. Its offsets are committed. Without this option the consumer uses a new group that commits nothing.")
	f.skipErrors = f.Switch("skip-message-on-error", "Skip a record that cannot be printed, instead of ending.")
	f.isolation = f.String("isolation-level", "level",
		"read_uncommitted, or read_committed to leave out records of transactions that are not committed.").Default("read_uncommitted")
	f.declareCommon()
	return f.run
}

func (f *consumerFlags) check() error {
	switch {
	case f.topic.Seen() == f.include.Seen():
		return tool.Usagef("Exactly one of the following arguments is required: [topic], [include]")
	case f.partition.Seen() && !f.topic.Seen():
		return tool.Usagef("The topic is required when partition is specified.")
	case f.partition.Seen() && f.fromBeginning.Seen() && f.offset.Seen():
		return tool.Usagef("Options from-beginning and offset cannot be specified together.")
	case !f.partition.Seen() && f.offset.Seen():
		return tool.Usagef("The partition is required when offset is specified.")
	}
	return tool.Require(f.connection.Bootstrap)
}

// properties returns the consumer's settings. As in Kafka, --command-property overrides the file,
// and the tool's own options override both.
func (f *consumerFlags) properties() (map[string]string, error) {
	props, group, err := f.settings()
	if err != nil {
		return nil, err
	}
	if group != "" && f.partition.Seen() {
		return nil, tool.Usagef("Options group and partition cannot be specified together.")
	}
	if explicit, set := props["auto.offset.reset"]; !set {
		props["auto.offset.reset"] = "latest"
		if f.fromBeginning.Seen() {
			props["auto.offset.reset"] = "earliest"
		}
	} else if f.fromBeginning.Seen() && explicit != "earliest" {
		//nolint:staticcheck // Kafka's words
		return nil, fmt.Errorf("Can't simultaneously specify --from-beginning and 'auto.offset.reset=%s', please remove one option",
			explicit)
	}
	if props["client.id"] == "" {
		props["client.id"] = "console-consumer"
	}
	if _, set := props["isolation.level"]; !set || f.isolation.Seen() {
		props["isolation.level"] = f.isolation.Value()
	}
	if group != "" {
		props["group.id"] = group
		return props, nil
	}
	// Without a group id, generate a random group, which by default commits no offsets.
	props["group.id"] = "console-consumer-" + strconv.Itoa(rand.IntN(100_000))
	if _, set := props["enable.auto.commit"]; !set {
		props["enable.auto.commit"] = "false"
	}
	return props, nil
}

// startOffset returns the offset at which to start reading with --partition.
func (f *consumerFlags) startOffset() (kgo.Offset, error) {
	text := "latest"
	if f.offset.Seen() {
		text = f.offset.Value()
	} else if f.fromBeginning.Seen() {
		text = "earliest"
	}
	switch strings.ToLower(text) {
	case "earliest":
		return kgo.NewOffset().AtStart(), nil
	case "latest":
		return kgo.NewOffset().AtEnd(), nil
	}
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || n < 0 {
		return kgo.Offset{},
			tool.Usagef("The provided offset value '%s' is incorrect. Valid values are 'earliest', 'latest', or a non-negative long.", text)
	}
	return kgo.NewOffset().At(n), nil
}
