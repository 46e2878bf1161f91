package groups

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"strings"

	"gregor/internal/cli/tool"
)

// consumerTool is kafka-consumer-groups.
type consumerTool struct {
	*options
	validateRegex, types *tool.Flag
}

func Command() tool.Command {
	return tool.Command{
		Name: "consumer-groups", Script: "kafka-consumer-groups",
		Summary: "List, describe and delete consumer groups, and reset their offsets.",
		Build:   buildConsumerGroups,
	}
}

func buildConsumerGroups(flags *tool.Flags) tool.Action {
	flags.About = "This tool helps to list all consumer groups, describe a consumer group, delete consumer group info, or reset consumer group offsets."
	flags.Examples = []string{
		"kafka-consumer-groups.sh --bootstrap-server localhost:9092 --list --state",
		"kafka-consumer-groups.sh --bootstrap-server localhost:9092 --describe --group billing",
		"kafka-consumer-groups.sh --bootstrap-server localhost:9092 --describe --group billing --members --verbose",
		"kafka-consumer-groups.sh --bootstrap-server localhost:9092 --describe --all-groups --output json",
		"kafka-consumer-groups.sh --bootstrap-server localhost:9092 --reset-offsets --group billing --topic orders --to-earliest --execute",
		"kafka-consumer-groups.sh --bootstrap-server localhost:9092 --reset-offsets --group billing --topic orders:0,1 --by-duration PT1H --dry-run",
		"kafka-consumer-groups.sh --bootstrap-server localhost:9092 --delete --group billing",
	}
	f := &consumerTool{options: newOptions(flags, consumerKind())}
	f.validateRegex = f.String("validate-regex", "regex", "Check the syntax of a regular expression (RE2); needs no broker.")
	f.types = f.String("type", "types", "With --list: show types, or list only groups of these: Classic,Consumer.").OptionalArg()
	return f.run
}

// check rejects the same combinations of options as Kafka's tool.
func (f *consumerTool) check() error {
	if !f.validateRegex.Seen() {
		if err := tool.Require(f.connection.Bootstrap); err != nil {
			return err
		}
	}
	if !tool.ExactlyOne(f.list, f.describe, f.delete, f.reset, f.deleteOffsets, f.validateRegex) {
		return tool.Usagef(
			"Command must include exactly one action: --list, --describe, --delete, --reset-offsets, --delete-offsets, --validate-regex")
	}
	switch {
	case f.delete.Seen() && f.topic.Seen():
		return tool.Usagef("The consumer does not support topic-specific offset deletion from a consumer group.")
	case f.deleteOffsets.Seen() && (!f.group.Seen() || !f.topic.Seen()):
		return tool.Usagef("Option [delete-offsets] takes the following options: [topic], [group]")
	}
	return cmp.Or(f.checkCommon(), f.checkOneGroup(f.deleteOffsets))
}

func (f *consumerTool) run(ctx context.Context, io tool.IO) error {
	if err := f.check(); err != nil {
		return err
	}
	if f.validateRegex.Seen() {
		return f.runValidateRegex(io)
	}
	if f.reset.Seen() && !f.dryRun.Seen() && !f.execute.Seen() {
		fmt.Fprintln(io.Err,
			"WARN: No action will be performed as the --execute option is missing. In version 5.0, this command will require either --dry-run or --execute to be specified. You should add the --dry-run option explicitly if you are scripting this command and want to keep the current default behavior.")
	}
	return f.perform(ctx, io, f)
}

func (f *consumerTool) runValidateRegex(io tool.IO) error {
	re := f.validateRegex.Value()
	if _, err := regexp.Compile(re); err != nil {
		reason := strings.TrimPrefix(err.Error(), "error parsing regexp: ")
		fmt.Fprintf(io.Out, "The regular expression `%s` is invalid: %s.\n", re, reason)
		return tool.Exit(1)
	}
	fmt.Fprintf(io.Out, "The regular expression `%s` is valid.\n", re)
	return nil
}
