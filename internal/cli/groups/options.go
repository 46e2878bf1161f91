package groups

import (
	"slices"
	"strings"

	"gregor/internal/base/when"
	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
)

// options are the options that kafka-consumer-groups, kafka-share-groups and kafka-streams-groups
// have in common.
type options struct {
	*tool.Flags
	kind                                         kind
	connection                                   *client.Connection
	list, describe, delete, reset, deleteOffsets *tool.Flag
	group, allGroups, topic, allTopics, timeout  *tool.Flag
	members, offsets, state, verbose             *tool.Flag
	dryRun, execute, export                      *tool.Flag
	toOffset, fromFile, toDatetime, byDuration   *tool.Flag
	toEarliest, toLatest, toCurrent, shiftBy     *tool.Flag
}

func newOptions(flags *tool.Flags, k kind) *options {
	f := &options{Flags: flags, kind: k, connection: client.NewConnection(flags)}
	topic, allTopics := k.topicOption, "all-"+k.topicOption+"s"
	targets := "--to-earliest, --to-latest, --to-offset, --to-current, --to-datetime, --from-file"
	if k.relativeResets {
		targets += ", --by-duration, --shift-by"
	}
	f.list = f.Switch("list", "List all "+k.name+" groups.")
	f.describe = f.Switch("describe",
		"Show groups: their offsets and lag (--offsets, the default), members (--members), or state (--state).")
	f.delete = f.Switch("delete", "Delete groups.")
	f.reset = f.Switch("reset-offsets",
		"Set a group's offsets; it must have no members. --dry-run shows the plan, --execute carries it out. Needs a scope (--"+
			topic+", --"+allTopics+" or --from-file) and one of "+targets+".")
	f.deleteOffsets = f.Switch("delete-offsets", "Delete a group's offsets of topics.")
	f.group = f.String("group", "group", "The group. May be repeated.").Repeatable()
	f.allGroups = f.Switch("all-groups", "Every group.")
	f.topic = f.String(topic, "topic[:0,1,...]", "The topic, or some of its partitions. May be repeated.").Repeatable()
	f.allTopics = f.Switch(allTopics, "Every "+strings.ReplaceAll(topic, "-", " ")+" that the group has offsets of.")
	f.timeout = f.Long("timeout", "ms", "How long to wait for the brokers.").Default("30000")
	f.members = f.Switch("members", "With --describe: the members.")
	f.offsets = f.Switch("offsets", "With --describe: offsets and lag (the default).")
	f.state = f.String("state", "states", "With --describe: the group's state. With --list: show states, or list only groups in these: "+
		strings.Join(k.states, ",")+".").OptionalArg()
	f.verbose = f.Switch("verbose", "With --describe: more columns.")
	f.dryRun = f.Switch("dry-run", "With --reset-offsets: only show the plan.")
	f.execute = f.Switch("execute", "With --reset-offsets: change the offsets.")
	f.export = f.Switch("export",
		"With --reset-offsets: print the plan as CSV (topic,partition,offset; with several groups the group first).")
	f.toEarliest = f.Switch("to-earliest", "Reset to the earliest offset.")
	f.toLatest = f.Switch("to-latest", "Reset to the latest offset.")
	f.toCurrent = f.Switch("to-current", "Reset to the current offset, or the latest if there is none.")
	f.toOffset = f.Long("to-offset", "offset", "Reset to this offset.")
	f.toDatetime = f.String("to-datetime",
		"datetime", "Reset to the first record of this time or later: "+when.Forms+".")
	// Not every tool has --by-duration and --shift-by. The others get placeholder flags that are
	// never set.
	f.byDuration, f.shiftBy = new(tool.Flag), new(tool.Flag)
	if k.relativeResets {
		f.byDuration = f.String("by-duration", "duration", "Reset to the first record that is at most this old, such as 15m, 7d or PT1H.")
		f.shiftBy = f.Long("shift-by", "number", "Move the committed offset by this many records. A negative number moves it back.")
	}
	f.fromFile = f.String("from-file", "file", "Reset to the offsets in a CSV file, as --export prints it.")
	f.Output()
	return f
}

func (f *options) scenarios() []*tool.Flag {
	if !f.kind.relativeResets {
		return []*tool.Flag{f.fromFile, f.toCurrent, f.toDatetime, f.toEarliest, f.toLatest, f.toOffset}
	}
	return []*tool.Flag{f.shiftBy, f.fromFile, f.toDatetime, f.byDuration, f.toLatest, f.toCurrent, f.toEarliest, f.toOffset}
}

func without(flags []*tool.Flag, one *tool.Flag) []*tool.Flag {
	return slices.DeleteFunc(flags, func(g *tool.Flag) bool { return g == one })
}

// checkCommon validates the options that the three group tools share. moreViews are the tool's
// additional options for --describe, such as --topology.
func (f *options) checkCommon(moreViews ...*tool.Flag) error {
	for _, action := range []*tool.Flag{f.describe, f.delete, f.reset} {
		if err := needsOneOf(action, f.allGroups, f.group); err != nil {
			return err
		}
	}
	views := append([]*tool.Flag{f.members, f.offsets, f.state}, moreViews...)
	switch {
	case f.describe.Seen() && anySeen(views...) && !tool.ExactlyOne(views...):
		return tool.Usagef("Option [describe] takes at most one of these options: %s", tool.Join(views, ", "))
	case f.describe.Seen() && f.state.Value() != "":
		return tool.Usagef("Option [describe] does not take a value for [state]")
	case f.reset.Seen() && f.dryRun.Seen() && f.execute.Seen():
		return tool.Usagef("Option [reset-offsets] only accepts one of [execute] and [dry-run]")
	}
	if err := tool.Exclude(f.dryRun, f.delete, f.deleteOffsets); err != nil {
		return tool.Usagef("%v: only --reset-offsets has a dry run. Nothing was deleted.", err)
	}
	if f.reset.Seen() {
		for _, scenario := range f.scenarios() {
			if err := tool.Exclude(scenario, without(f.scenarios(), scenario)...); err != nil {
				return err
			}
		}
	}
	for _, g := range append(without(views, f.state), f.verbose) {
		if g.Seen() && !f.describe.Seen() {
			return tool.Usagef("Option(s) [%s] are unavailable given other options on the command line", g.Name())
		}
	}
	if err := tool.Exclude(f.group, f.allGroups, f.list); err != nil {
		return err
	}
	return tool.Exclude(f.topic, f.list, f.describe)
}

// checkResetMode requires --execute or --dry-run with --reset-offsets, for the tools that do not
// default to a dry run.
func (f *options) checkResetMode() error {
	if f.reset.Seen() && !anySeen(f.execute, f.dryRun) {
		return tool.Usagef("Option [reset-offsets] takes the option: [execute] or [dry-run]")
	}
	return nil
}

// checkOneGroup returns an error if action is combined with more than one --group.
func (f *options) checkOneGroup(action *tool.Flag) error {
	if action.Seen() && len(f.group.Values()) > 1 {
		return tool.Usagef("Found multiple arguments for option group, but you asked for only one. --%s works on one group at a time.",
			action.Name())
	}
	return nil
}

func needsOneOf(used *tool.Flag, others ...*tool.Flag) error {
	if used.Seen() && !anySeen(others...) {
		return tool.Usagef("Option %s takes one of these options: %s", used, tool.Join(others, ", "))
	}
	return nil
}

func anySeen(flags ...*tool.Flag) bool { return slices.ContainsFunc(flags, (*tool.Flag).Seen) }
