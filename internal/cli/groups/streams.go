package groups

import (
	"cmp"
	"context"
	"strings"

	"gregor/internal/cli/tool"
)

// streamsTool is kafka-streams-groups (KIP-1071).
type streamsTool struct {
	*options
	topology, internalTopic, allInternalTopics *tool.Flag
}

func StreamsCommand() tool.Command {
	return tool.Command{
		Name: "streams-groups", Script: "kafka-streams-groups",
		Summary: "List, describe and delete streams groups, and reset their offsets.",
		Build:   buildStreamsGroups,
	}
}

func buildStreamsGroups(flags *tool.Flags) tool.Action {
	flags.About += "\nA streams group is a Kafka Streams application with group.protocol=streams. Its name is the application.id."
	flags.Examples = []string{
		"kafka-streams-groups.sh --bootstrap-server localhost:9092 --list --state",
		"kafka-streams-groups.sh --bootstrap-server localhost:9092 --describe --group wordcount --members --verbose",
		"kafka-streams-groups.sh --bootstrap-server localhost:9092 --describe --group wordcount --topology",
		"kafka-streams-groups.sh --bootstrap-server localhost:9092 --reset-offsets --group wordcount --all-input-topics --to-earliest --dry-run",
		"kafka-streams-groups.sh --bootstrap-server localhost:9092 --delete --group wordcount --delete-all-internal-topics",
	}
	f := &streamsTool{options: newOptions(flags, streamsKind())}
	f.topology = f.Switch("topology", "With --describe: the sources, processors and sinks, if the brokers keep topology descriptions.")
	f.internalTopic = f.String("delete-internal-topic",
		"topic", "With --reset-offsets --execute: also delete this changelog or repartition topic. May be repeated.").Repeatable()
	f.allInternalTopics = f.Switch("delete-all-internal-topics",
		"With --delete, or --reset-offsets --execute: also delete the group's changelog and repartition topics.")
	return func(ctx context.Context, io tool.IO) error {
		if err := cmp.Or(tool.Require(f.connection.Bootstrap), f.check()); err != nil {
			return err
		}
		return f.perform(ctx, io, f)
	}
}

func (f *streamsTool) check() error {
	switch {
	case !tool.ExactlyOne(f.list, f.describe, f.delete, f.reset, f.deleteOffsets):
		return tool.Usagef("Command must include exactly one action: --list, --describe, --delete, --reset-offsets, or --delete-offsets.")
	case !f.reset.Seen() && anySeen(f.execute, f.dryRun):
		return tool.Usagef("Only Option [reset-offsets] accepts [execute] or [dry-run]")
	case f.delete.Seen() && anySeen(f.topic, f.allTopics):
		return tool.Usagef("Kafka Streams does not support topic-specific offset deletion from a streams group.")
	case f.deleteOffsets.Seen() && (!f.group.Seen() || !anySeen(f.topic, f.allTopics)):
		return tool.Usagef("Option [delete-offsets] takes the [group] and one of these options: [all-input-topics], [input-topic]")
	case f.deleteOffsets.Seen() && len(f.group.Values()) > 1:
		return tool.Usagef("Option [delete-offsets] supports only one [group] at a time, but found: [%s]",
			strings.Join(f.group.Values(), ", "))
	case f.allInternalTopics.Seen() && f.reset.Seen() && !f.execute.Seen():
		return tool.Usagef("Option [delete-all-internal-topics] takes [execute] when [reset-offsets] is used.")
	}
	return cmp.Or(f.checkCommon(f.topology), f.checkResetMode(),
		needsOneOf(f.allInternalTopics, f.delete, f.reset), needsOneOf(f.internalTopic, f.reset))
}
