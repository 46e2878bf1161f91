package groups

import (
	"cmp"
	"context"

	"gregor/internal/cli/tool"

	"github.com/twmb/franz-go/pkg/kerr"
)

// shareTool is kafka-share-groups (KIP-932).
type shareTool struct{ *options }

func ShareCommand() tool.Command {
	return tool.Command{
		Name: "share-groups", Script: "kafka-share-groups", Summary: "List, describe and delete share groups, and reset their offsets.",
		Build: buildShareGroups,
	}
}

func buildShareGroups(flags *tool.Flags) tool.Action {
	flags.About += "\nThe offset of a share group is its start offset: the first record that is not finished."
	flags.Examples = []string{
		"kafka-share-groups.sh --bootstrap-server localhost:9092 --list --state",
		"kafka-share-groups.sh --bootstrap-server localhost:9092 --describe --group workers",
		"kafka-share-groups.sh --bootstrap-server localhost:9092 --describe --group workers --members --verbose",
		"kafka-share-groups.sh --bootstrap-server localhost:9092 --reset-offsets --group workers --topic jobs --to-earliest --execute",
		"kafka-share-groups.sh --bootstrap-server localhost:9092 --delete-offsets --group workers --topic jobs",
		"kafka-share-groups.sh --bootstrap-server localhost:9092 --delete --group workers",
	}
	f := &shareTool{newOptions(flags, shareKind())}
	f.topic.Help = "The topic; with --reset-offsets also some of its partitions. May be repeated."
	return func(ctx context.Context, io tool.IO) error {
		if err := cmp.Or(tool.Require(f.connection.Bootstrap), f.check()); err != nil {
			return err
		}
		return f.perform(ctx, io, f)
	}
}

func (f *shareTool) check() error {
	switch {
	case !tool.ExactlyOne(f.list, f.describe, f.delete, f.reset, f.deleteOffsets):
		return tool.Usagef("Command must include exactly one action: --list, --describe, --delete, --reset-offsets, --delete-offsets.")
	case f.delete.Seen() && !anySeen(f.group, f.allGroups):
		return tool.Usagef("Option [delete] takes the options [group] or [all-groups].")
	case f.delete.Seen() && f.group.Seen() && f.allGroups.Seen():
		return tool.Usagef("Option [delete] takes either [group] or [all-groups], not both.")
	case f.delete.Seen() && anySeen(f.topic, f.allTopics):
		return tool.Usagef("Option [delete] does not take the options [topic] or [all-topics].")
	case f.deleteOffsets.Seen() && (!f.group.Seen() || !f.topic.Seen()):
		return tool.Usagef("Option [delete-offsets] takes the following options: [group], [topic]")
	case f.reset.Seen() && !f.group.Seen():
		return tool.Usagef("Option [reset-offsets] takes the option: [group]")
	}
	return cmp.Or(
		f.checkCommon(), f.checkResetMode(), f.checkOneGroup(f.reset), f.checkOneGroup(f.deleteOffsets),
		needsOneOf(f.reset, f.allTopics, f.fromFile, f.topic), needsOneOf(f.reset, f.scenarios()...),
	)
}

func (f *shareTool) runDelete(ctx context.Context, c *groupsClient) error {
	groups, d, err := f.deletable(ctx, c, tool.JavaError(kerr.GroupIDNotFound, new("Group '%s' is not a share group.")))
	if err != nil {
		return err
	}
	if err := d.run(ctx, c, groups); err != nil {
		return err
	}
	d.print(c.io, f.kind, "")
	return nil
}
