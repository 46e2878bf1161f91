package configs

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
	"gregor/internal/cli/zkadmin"
)

// options are the options of kafka-configs.
type options struct {
	*tool.Flags
	connection                            *client.Connection
	describe, alter, all                  *tool.Flag
	entityType, entityName, entityDefault *tool.Flag
	addConfig, addFile, deleteConfig      *tool.Flag
	zookeeper, zookeeperTLS               *tool.Flag
	short                                 []entityFlag
}

// entityFlag is a flag that selects an entity directly. It either takes a name, like --topic, or
// takes none, like --broker-defaults.
type entityFlag struct {
	*tool.Flag
	kind  string
	named bool
}

func Command() tool.Command {
	return tool.Command{
		Name:    "configs",
		Script:  "kafka-configs",
		Summary: "Show and change settings of topics, brokers, groups, users, clients.",
		Build:   buildConfigs,
	}
}

func buildConfigs(flags *tool.Flags) tool.Action {
	flags.About = "Shows and changes the settings of topics, brokers and groups, the quotas of users, clients and addresses, the passwords\n" +
		"of SCRAM users, log levels, and subscriptions to client metrics."
	flags.Examples = []string{
		"kafka-configs.sh --bootstrap-server localhost:9092 --describe --topic orders --all",
		"kafka-configs.sh --bootstrap-server localhost:9092 --alter --topic orders --add-config retention.ms=3600000,cleanup.policy=[compact,delete]",
		"kafka-configs.sh --bootstrap-server localhost:9092 --alter --topic orders --delete-config retention.ms",
		"kafka-configs.sh --bootstrap-server localhost:9092 --describe --broker 1 --output json",
		"kafka-configs.sh --bootstrap-server localhost:9092 --alter --broker-defaults --add-config log.retention.ms=86400000",
		"kafka-configs.sh --bootstrap-controller localhost:9093 --alter --broker 2 --delete-config leader.replication.throttled.rate,follower.replication.throttled.rate",
	}
	f := &options{Flags: flags, connection: client.NewConnection(flags).WithControllers()}
	f.zookeeper = f.String("zookeeper", "host:port[/path]",
		"Work in ZooKeeper itself: for SCRAM users and settings of brokers, also before the brokers start. Otherwise find the brokers there.")
	f.zookeeperTLS = zkadmin.TLSFileFlag(flags)
	f.describe = f.Switch("describe", "Show settings.")
	f.alter = f.Switch("alter", "Change settings.")
	f.all = f.Switch("all", "With --describe: show defaults too.")
	f.addConfig = f.String("add-config", "k=v,k=[v,v]", "Settings to set. Put a value that contains commas in brackets.")
	f.addFile = f.String("add-config-file", "file", "A properties file with settings to set.")
	f.deleteConfig = f.String("delete-config", "k,k", "Settings to remove.").Repeatable()
	f.entityType = f.String("entity-type", "type", "One of "+strings.Join(entityKinds, ", ")+".").Repeatable()
	f.entityName = f.String("entity-name", "name",
		"With --entity-type: the name of the topic, user and so on, or the id of the broker.").Repeatable()
	f.entityDefault = f.Switch("entity-default", "The default for all clients, users, brokers or ips.")
	for _, s := range []struct{ name, kind, help string }{
		{"topic", topicEntities, "The settings of this topic."},
		{"client", clientEntities, "The quotas of this client id."},
		{"user", userEntities, "The quotas and SCRAM passwords of this user."},
		{"broker", brokerEntities, "The settings of the broker with this id."},
		{"broker-logger", loggerEntities, "The log levels of the broker with this id."},
		{"ip", ipEntities, "The quota of this IP address."},
		{"client-metrics", metricEntities, "The settings of this subscription to client metrics."},
		{"group", groupEntities, "The settings of this group."},
	} {
		f.short = append(f.short, entityFlag{f.String(s.name, "name", s.help), s.kind, true})
	}
	for _, kind := range []string{clientEntities, userEntities, brokerEntities, ipEntities} {
		name := strings.TrimSuffix(kind, "s") + "-defaults"
		f.short = append(f.short, entityFlag{f.Switch(name, "The default for all "+kind+"."), kind, false})
	}
	f.Output()
	f.connection.NotWith(f.zookeeper)
	return f.run
}

// names returns the values of --entity-name in command line order, with "" for each
// --entity-default.
func (f *options) names() []string {
	var names []string
	given := f.entityName.Values()
	for _, flag := range f.Given {
		switch flag {
		case f.entityName:
			names, given = append(names, given[0]), given[1:]
		case f.entityDefault:
			names = append(names, "")
		}
	}
	return names
}

// check rejects the same combinations of options as Kafka's tool.
func (f *options) check(entities []configEntity) error {
	switch {
	case len(entities) == 0:
		return errors.New("At least one entity type must be specified") //nolint:staticcheck // Kafka's words
	case len(entities) > 2 || len(entities) == 2 && !isUserAndClient(entities):
		//nolint:staticcheck // Kafka's words
		return errors.New("Only 'users' and 'clients' entity types may be specified together")
	}
	e := entities[0]
	if (e.kind == brokerEntities || e.kind == loggerEntities) && e.name != "" {
		if _, err := strconv.ParseInt(e.name, 10, 32); err != nil {
			//nolint:staticcheck // Kafka's words
			return fmt.Errorf("The entity name for %s must be a valid integer broker id, but it is: %s", e.kind, e.name)
		}
	}
	hasDefaults := isQuotaKind(e.kind) || e.kind == brokerEntities
	if f.describe.Seen() {
		if e.hasName && e.name == "" && !hasDefaults {
			return fmt.Errorf("--entity-default must not be specified with --describe of %s", e.kind)
		}
		if e.kind == loggerEntities && e.name == "" {
			//nolint:staticcheck // Kafka's words
			return fmt.Errorf("An entity name must be specified with --describe of %s", e.kind)
		}
		return nil
	}
	for _, e := range entities {
		if hasDefaults && !e.hasName {
			//nolint:staticcheck // Kafka's words
			return errors.New("An entity-name or default entity must be specified with --alter of users, clients, brokers or ips")
		}
		if !hasDefaults && e.name == "" {
			//nolint:staticcheck // Kafka's words
			return fmt.Errorf("An entity name must be specified with --alter of %s", e.kind)
		}
	}
	if f.addConfig.Seen() && f.addFile.Seen() {
		//nolint:staticcheck // Kafka's words
		return errors.New("Only one of --add-config or --add-config-file must be specified")
	}
	if !f.addConfig.Seen() && !f.addFile.Seen() && !f.deleteConfig.Seen() {
		//nolint:staticcheck // Kafka's words
		return errors.New("At least one of --add-config, --add-config-file, or --delete-config must be specified with --alter")
	}
	return nil
}
