package transactions

import (
	"errors"
	"time"

	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"

	"github.com/twmb/franz-go/pkg/kgo"
)

func Command() tool.Command {
	return tool.Command{
		Name:    "transactions",
		Script:  "kafka-transactions",
		Summary: "See transactions and the producers of a partition; find and abort hanging ones.",
		Build:   buildTransactions,
	}
}

// options contains the options of all subcommands of kafka-transactions.
type options struct {
	*tool.Flags
	connection                               *client.Connection
	duration, pattern, id                    *tool.Flag
	broker, topic, partition                 *tool.Flag
	maxTimeout                               *tool.Flag
	start, producer, epoch, coordinatorEpoch *tool.Flag
	client                                   *kgo.Client
	io                                       tool.IO
	now                                      func() time.Time
}

func buildTransactions(flags *tool.Flags) tool.Action {
	flags.About = "Shows transactions and the producers of a partition, and finds and aborts hanging transactions."
	flags.Subcommand("list", "List the transactional ids, with their coordinators and states.")
	flags.Subcommand("describe", "Show the state of a transactional id, and the partitions of its transaction.")
	flags.Subcommand("describe-producers", "Show the producers that a partition knows, and where their open transactions begin.")
	flags.Subcommand("abort", "Abort a hanging transaction in one partition.")
	flags.Subcommand("find-hanging",
		"Find transactions that are open in a partition, although their coordinator will never end them.")
	flags.Subcommand("forceTerminateTransaction", "Abort the open transaction of a transactional id, and fence its producer.")
	flags.LastWins()
	flags.Examples = []string{
		"kafka-transactions.sh --bootstrap-server localhost:9092 list --transactional-id-pattern 'orders-.*'",
		"kafka-transactions.sh --bootstrap-server localhost:9092 describe --transactional-id orders-1",
		"kafka-transactions.sh --bootstrap-server localhost:9092 describe-producers --topic orders --partition 0",
		"kafka-transactions.sh --bootstrap-server localhost:9092 find-hanging --topic orders",
		"kafka-transactions.sh --bootstrap-server localhost:9092 abort --topic orders --partition 0 --start-offset 4711",
		"kafka-transactions.sh --bootstrap-server localhost:9092 forceTerminateTransaction --transactionalId orders-1",
		"kafka-transactions.sh --bootstrap-server localhost:9092 list --output json",
	}
	f := &options{Flags: flags, connection: client.NewConnection(flags), now: time.Now}
	f.duration = f.Long("duration-filter", "ms", "With list: only transactions that have run for longer. Less than 0: all.")
	f.pattern = f.String("transactional-id-pattern",
		"regex", "With list: only transactional ids that the regular expression (RE2) matches.")
	f.id = f.String("transactional-id", "id", "With describe and forceTerminateTransaction: the transactional id.")
	f.Alias(f.id, "transactionalId")
	f.broker = f.Int("broker-id", "id",
		"With describe-producers: the replica of this broker, not of the leader. With find-hanging: only partitions with a replica there.")
	f.topic = f.String("topic", "topic", "With describe-producers, find-hanging and abort: the topic.")
	f.partition = f.Int("partition", "number", "With describe-producers, find-hanging and abort: the partition.")
	f.maxTimeout = f.Int("max-transaction-timeout",
		"minutes", "With find-hanging: how long a transaction may be open before it is looked at.").Default("15")
	f.start = f.Long("start-offset", "offset", "With abort: the offset at which the transaction begins.")
	f.producer = f.Long("producer-id", "id", "With abort, instead of --start-offset (for brokers older than 3.0): the producer's id.")
	f.epoch = f.Int("producer-epoch", "number", "With --producer-id: the producer's epoch.")
	f.coordinatorEpoch = f.Int("coordinator-epoch", "number", "With --producer-id: the epoch of the transaction coordinator.")
	f.Output()
	tool.For("list", f.duration, f.pattern)
	tool.For("describe forceTerminateTransaction force-terminate", f.id)
	tool.For("describe-producers find-hanging", f.broker)
	tool.For("describe-producers find-hanging abort", f.topic, f.partition)
	tool.For("find-hanging", f.maxTimeout)
	tool.For("abort", f.start, f.producer, f.epoch, f.coordinatorEpoch)
	return f.run
}

// check refuses wrong combinations of options before the tool connects.
func (f *options) check(command string) error {
	switch {
	case command == "find-hanging" && !f.topic.Seen() && !f.broker.Seen():
		//nolint:staticcheck // Kafka's words
		return errors.New("The `find-hanging` command requires either --topic or --broker-id to limit the scope of the search")
	case command == "find-hanging" && f.partition.Seen() && !f.topic.Seen():
		//nolint:staticcheck // Kafka's words
		return errors.New("The --partition argument requires --topic to be provided")
	case command == "abort" && !f.start.Seen() && !f.producer.Seen():
		//nolint:staticcheck // Kafka's words
		return errors.New(
			"The transaction to abort must be identified either with --start-offset (for brokers on 3.0 or above) or with --producer-id, --producer-epoch, and --coordinator-epoch (for older brokers)")
	case command == "abort" && !f.start.Seen() && !f.epoch.Seen():
		return errors.New("Missing required argument --producer-epoch") //nolint:staticcheck // Kafka's words
	case command == "abort" && !f.start.Seen() && !f.coordinatorEpoch.Seen():
		return errors.New("Missing required argument --coordinator-epoch") //nolint:staticcheck // Kafka's words
	case f.epoch.Seen() && (f.epoch.Int() < -1 || f.epoch.Int() > 1<<15-1):
		return tool.Usagef("kafka-transactions.sh: error: argument --producer-epoch: could not convert '%s' to Short", f.epoch.Value())
	}
	return nil
}
