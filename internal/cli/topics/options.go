package topics

import (
	"slices"

	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
	"gregor/internal/cli/zkadmin"
)

// options are the options of kafka-topics.
type options struct {
	*tool.Flags
	connection                                   *client.Connection
	zookeeper, zookeeperTLS                      *tool.Flag
	list, create, delete, alter, describe        *tool.Flag
	topic, topicID, config, deleteConfig         *tool.Flag
	partitions, replicationFactor, assignment    *tool.Flag
	underReplicated, unavailable                 *tool.Flag
	underMinISR, atMinISR, overrides             *tool.Flag
	ifExists, ifNotExists, excludeInternal, size *tool.Flag
}

func Command() tool.Command {
	return tool.Command{
		Name: "topics", Script: "kafka-topics", Summary: "Create, list, describe, change and delete topics.",
		Build: buildTopics,
	}
}

func buildTopics(flags *tool.Flags) tool.Action {
	flags.About = "This tool helps to create, delete, describe, or change a topic."
	flags.Examples = []string{
		"kafka-topics.sh --bootstrap-server localhost:9092 --create --topic orders --partitions 3 --replication-factor 1",
		"kafka-topics.sh --bootstrap-server localhost:9092 --create --topic orders --config retention.ms=3600000",
		"kafka-topics.sh --bootstrap-server localhost:9092 --list --exclude-internal",
		"kafka-topics.sh --bootstrap-server localhost:9092 --describe --topic 'orders.*' --output json",
		"kafka-topics.sh --bootstrap-server localhost:9092 --alter --topic orders --partitions 6",
		"kafka-topics.sh --bootstrap-server localhost:9092 --delete --topic orders --if-exists",
	}
	f := &options{Flags: flags, connection: client.NewConnection(flags)}
	f.zookeeper = f.String("zookeeper", "host:port[/path]", "For old scripts: find the brokers in ZooKeeper.")
	f.zookeeperTLS = zkadmin.TLSFileFlag(flags)
	f.list = f.Switch("list", "List all topics.")
	f.create = f.Switch("create", "Create a topic.")
	f.delete = f.Switch("delete", "Delete a topic.")
	f.alter = f.Switch("alter", "Change the number of partitions. (Use kafka-configs to change settings.)")
	f.describe = f.Switch("describe", "Show topics with their partitions.")
	f.topic = f.String("topic", "topic",
		"The topic. Except with --create it may be a regular expression that names several; escape special characters with \\.")
	f.topicID = f.String("topic-id", "topic-id", "The id of the topic to describe.")
	f.config = f.String("config", "name=value",
		"A setting of the topic that is created, for example cleanup.policy=compact. May be repeated.").Repeatable()
	f.deleteConfig = f.String("delete-config", "name", "No longer supported: use kafka-configs.")
	f.partitions = f.Int("partitions", "number",
		"How many partitions the topic gets. The cluster's default with --create if missing. With keyed records, adding partitions changes which partition a key belongs to.")
	f.replicationFactor = f.Int("replication-factor", "number", "How many replicas each partition gets. The cluster's default if missing.")
	f.assignment = f.String("replica-assignment", "id:id,id:id,...",
		"The brokers of each partition, one list a partition, the preferred leader first.")
	f.underReplicated = f.Switch("under-replicated-partitions", "With --describe: only partitions with a replica that is not in sync.")
	f.unavailable = f.Switch("unavailable-partitions", "With --describe: only partitions without a live leader.")
	f.underMinISR = f.Switch("under-min-isr-partitions",
		"With --describe: only partitions with fewer in-sync replicas than min.insync.replicas.")
	f.atMinISR = f.Switch("at-min-isr-partitions", "With --describe: only partitions with exactly min.insync.replicas in-sync replicas.")
	f.overrides = f.Switch("topics-with-overrides", "With --describe: only topics with settings of their own.")
	f.ifExists = f.Switch("if-exists", "With --alter, --delete, --describe: no error if the topic does not exist.")
	f.ifNotExists = f.Switch("if-not-exists", "With --create: no error if the topic exists.")
	f.excludeInternal = f.Switch("exclude-internal", "With --list, --describe: leave internal topics out.")
	f.size = f.Int("partition-size-limit-per-response", "number", "With --describe: ask for at most this many partitions at a time.")
	f.Output()
	f.connection.NotWith(f.zookeeper)
	return f.run
}

// check rejects the same combinations of options as Kafka's tool.
func (f *options) check() error {
	if !tool.ExactlyOne(f.list, f.create, f.delete, f.alter, f.describe) {
		return tool.Usagef("Command must include exactly one action: --list, --describe, --create, --alter or --delete")
	}
	if f.zookeeper.Seen() {
		if err := zkadmin.FindBrokers(f.connection, f.zookeeper, f.zookeeper.Value(), f.zookeeperTLS); err != nil {
			return err
		}
	} else if !f.connection.Bootstrap.Seen() {
		return tool.Usagef("--bootstrap-server must be specified")
	}
	if f.describe.Seen() && f.ifExists.Seen() && !f.topic.Seen() && !f.topicID.Seen() {
		return tool.Usagef("--topic or --topic-id is required to describe a topic")
	}
	if !f.list.Seen() && !f.describe.Seen() {
		if err := tool.Require(f.topic); err != nil {
			return err
		}
	}
	if f.alter.Seen() {
		if f.config.Seen() {
			return tool.Usagef(
				"Option combination \"[[bootstrap-server], [config]]\" can't be used with option \"[alter]\" (To alter topic configurations, the kafka-configs tool can be used.)")
		}
		if err := tool.Require(f.partitions); err != nil {
			return err
		}
	}
	actions := []*tool.Flag{f.create, f.list, f.alter, f.describe, f.delete}
	others := func(allowed []*tool.Flag, more ...*tool.Flag) []*tool.Flag {
		return append(slices.DeleteFunc(slices.Clone(actions), func(a *tool.Flag) bool { return slices.Contains(allowed, a) }), more...)
	}
	describe := []*tool.Flag{f.describe}
	reports := []*tool.Flag{f.underReplicated, f.underMinISR, f.atMinISR, f.unavailable}
	for _, rule := range []struct {
		used    *tool.Flag
		invalid []*tool.Flag
	}{
		{f.config, others([]*tool.Flag{f.alter, f.create})},
		{f.partitions, others([]*tool.Flag{f.alter, f.create})},
		{f.replicationFactor, others([]*tool.Flag{f.create})},
		{f.assignment, others([]*tool.Flag{f.alter, f.create})},
		{f.underReplicated, others(describe, f.overrides)},
		{f.underMinISR, others(describe, f.overrides)},
		{f.atMinISR, others(describe, f.overrides)},
		{f.unavailable, others(describe, f.overrides)},
		{f.overrides, others(describe, reports...)},
		{f.ifExists, others([]*tool.Flag{f.alter, f.delete, f.describe})},
		{f.ifNotExists, others([]*tool.Flag{f.create})},
		{f.excludeInternal, others([]*tool.Flag{f.list, f.describe})},
	} {
		if err := tool.Exclude(rule.used, rule.invalid...); err != nil {
			return err
		}
	}
	if f.create.Seen() {
		return tool.Exclude(f.assignment, f.partitions, f.replicationFactor)
	}
	return nil
}
