package verifiable

import (
	"cmp"
	"strings"

	"gregor/internal/cli/tool"
)

// ConsumerCommand returns the command kafka-verifiable-consumer.
func ConsumerCommand() tool.Command {
	return tool.Command{
		Name: "verifiable-consumer", Script: "kafka-verifiable-consumer", Summary: "Consume in a group, and print each event as JSON.",
		Build: buildConsumer, NoArgs: true,
	}
}

type consumerFlags struct {
	options
	group, instance                    *tool.Flag
	protocol, remoteAssignor, strategy *tool.Flag
	sessionTimeout, closeTimeout       *tool.Flag
	resetPolicy, autoCommit, verbose   *tool.Flag
}

func buildConsumer(flags *tool.Flags) tool.Action {
	flags.About = "Consumes a topic as a member of a group. Prints a line of JSON for each rebalance, each poll and each commit."
	flags.Examples = []string{
		"kafka-verifiable-consumer.sh --bootstrap-server localhost:9092 --topic numbers --group-id check --max-messages 1000 --verbose",
	}
	f := &consumerFlags{options: newOptions(flags, "consumer")}
	f.group = f.String("group-id", "id", "REQUIRED: The consumer group.")
	f.instance = f.String("group-instance-id", "id", "Join as a static member with this id.")
	f.protocol = f.String("group-protocol", "classic|consumer", "The protocol of the group.").Default("classic")
	f.remoteAssignor = f.String("group-remote-assignor", "name", "The assignor, with the protocol consumer.")
	f.strategy = f.String("assignment-strategy", "class", "The assignor, with the protocol classic.").
		Default("org.apache.kafka.clients.consumer.RangeAssignor")
	f.sessionTimeout = f.Int("session-timeout", "ms", "The session timeout, with the protocol classic.")
	f.closeTimeout = f.Int("close-timeout",
		"ms", "How long to wait for the brokers at the end. The wait to leave the group, and any wait after Ctrl-C, is at most 3 seconds.").
		Default("30000")
	f.resetPolicy = f.String("reset-policy", "earliest|latest|none", "Where to begin if the group has no offset.").Default("earliest")
	f.autoCommit = f.Switch("enable-autocommit",
		"Commit every auto.commit.interval.ms and print nothing about it, instead of after each poll.")
	f.verbose = f.Switch("verbose", "Print each record.")
	return f.run
}

func (f *consumerFlags) properties(io tool.IO) (map[string]string, error) {
	props, err := f.readConfig(io, f.group)
	if err != nil {
		return nil, err
	}
	settings := map[string]*tool.Flag{
		"group.id": f.group, "group.instance.id": f.instance, "group.protocol": f.protocol,
		"session.timeout.ms": f.sessionTimeout, "auto.offset.reset": f.resetPolicy,
	}
	if strings.EqualFold(f.protocol.Value(), "consumer") {
		settings["group.remote.assignor"] = f.remoteAssignor
	} else {
		settings["partition.assignment.strategy"] = f.strategy
	}
	for key, option := range settings {
		if option.Has() {
			props[key] = option.Value()
		}
	}
	props["client.id"] = cmp.Or(props["client.id"], "consumer-"+f.group.Value()+"-"+cmp.Or(props["group.instance.id"], "1"))
	return props, nil
}
