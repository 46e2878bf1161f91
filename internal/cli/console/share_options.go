package console

import (
	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"

	"github.com/twmb/franz-go/pkg/kgo"
)

// shareFlags are the options of kafka-console-share-consumer.
type shareFlags struct {
	readerFlags
	release, reject *tool.Flag
}

func ShareConsumerCommand() tool.Command {
	return tool.Command{
		Name: "console-share-consumer", Script: "kafka-console-share-consumer",
		Summary: "Print the records of a topic as a member of a share group.",
		Raw:     true, Build: buildShareConsumer,
	}
}

func buildShareConsumer(flags *tool.Flags) tool.Action {
	flags.About += "\nIt ends with Ctrl-C, after --max-messages records, or when --timeout-ms passed without one." +
		"\nA new group begins at the end of the topic. kafka-share-groups.sh --reset-offsets changes that."
	flags.Examples = []string{
		"kafka-console-share-consumer.sh --bootstrap-server localhost:9092 --topic jobs --group workers",
		"kafka-console-share-consumer.sh --bootstrap-server localhost:9092 --topic jobs --group workers --release --formatter-property print.delivery=true",
	}
	f := &shareFlags{readerFlags: readerFlags{Flags: flags, connection: client.NewConnection(flags, "consumer-config")}}
	f.topic = f.String("topic", "topic", "The topic to read.")
	f.group = f.String("group", "group id", "The share group to join. Without this option: "+shareConsumerName+".")
	f.release = f.Switch("release", "Give each printed record back, so that it is delivered again.")
	f.reject = f.Switch("reject", "Mark each printed record as one that cannot be processed. It is not delivered again.")
	f.skipErrors = f.Switch("reject-message-on-error", "Reject a record that cannot be printed, instead of ending.")
	f.declareCommon()
	return f.run
}

// shareConsumerName is the default for the group and for the client id.
const shareConsumerName = "console-share-consumer"

func (f *shareFlags) check() error {
	switch {
	case f.topic.Value() == "":
		return tool.Usagef("--topic is a required argument")
	case f.reject.Seen() && f.release.Seen():
		return tool.Usagef("At most one of --reject and --release may be specified.")
	}
	return tool.Require(f.connection.Bootstrap)
}

// acknowledgement returns the acknowledgement type for printed records: accept, release or reject.
func (f *shareFlags) acknowledgement() kgo.AckStatus {
	switch {
	case f.release.Seen():
		return kgo.AckRelease
	case f.reject.Seen():
		return kgo.AckReject
	}
	return kgo.AckAccept
}
