package trash

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"gregor/internal/base/selection"
	"gregor/internal/base/words"
	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
	"gregor/internal/metadata"
	"gregor/internal/metadata/trash"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Command returns the command `gregor trash`.
func Command() tool.Command {
	return tool.Family("trash", "List deleted topics, restore them, or remove them for good", func() []tool.Command {
		return []tool.Command{
			{Name: "trash list", Summary: "List the deleted topics that can be restored", Build: buildList, NeedsOnlyCluster: true},
			{Name: "trash restore", Summary: "Bring a deleted topic back", Build: buildRestore},
			{Name: "trash empty", Summary: "Remove deleted topics for good", Build: buildEmpty},
		}
	})
}

// namedPartitions is the maximum number of partitions to list in a message.
const namedPartitions = 10

// options contains the options that all subcommands share.
type options struct {
	flags      *tool.Flags
	connection *client.Connection
	id         *tool.Flag
	exclude    *tool.Flag
}

func newOptions(f *tool.Flags) *options {
	o := &options{flags: f, connection: client.NewConnection(f)}
	o.connection.Bootstrap.Required()
	o.id = f.String("id", "topic id", "Only the topic with this id, if several of one name were deleted.")
	f.Output()
	f.TakesWords()
	f.Arguments = "[TOPIC]"
	return o
}

// newSelectingOptions is like newOptions, for a subcommand that takes any number of topics.
func newSelectingOptions(f *tool.Flags) *options {
	o := newOptions(f)
	o.exclude = f.Exclusions()
	f.Arguments = "[TOPIC,...]"
	return o
}

// selection reads the topics of the command line.
func (o *options) selection() (selection.Selection, error) {
	if len(o.flags.Rest) > 1 {
		return selection.Selection{}, tool.Usagef("%q is one word too many, so nothing was done. Put a list or an expression in quotes",
			tool.HideSecret(o.flags.Rest[1]))
	}
	var excluded []string
	if o.exclude != nil {
		excluded = o.exclude.Values()
	}
	selected, err := selection.FromOptions(o.flags.Rest, excluded)
	if err != nil {
		return selected, tool.Usagef("The selection of topics cannot be used, so nothing was done: %v", err)
	}
	return selected, nil
}

// session holds the connection and the output of one invocation of a subcommand.
type session struct {
	cluster kmsg.Requestor
	topics  []trash.Topic // the deleted topics that match the command line
	text    io.Writer
	json    io.Writer
}

// run connects to the cluster, reads the trash, and calls do.
func (o *options) run(ctx context.Context, streams tool.IO, do func(*session) error) error {
	selected, err := o.selection()
	if err != nil {
		return err
	}
	s := &session{text: streams.Out, json: io.Discard}
	if streams.JSONOnly {
		s.text, s.json = streams.Err, streams.Out
	}
	kafka, hangUp, err := o.connection.DialForLong(ctx, streams)
	if err != nil {
		return err
	}
	defer hangUp()
	s.cluster = kafka
	all, err := trash.ListWithRestored(ctx, kafka)
	if err != nil {
		return tool.OrInterrupted(ctx, err)
	}
	all = slices.DeleteFunc(all, func(t trash.Topic) bool { return o.id.Seen() && t.ID.String() != o.id.Value() })
	var names []string
	for _, t := range all {
		names = append(names, t.Name)
	}
	if err := selected.CheckExclusions(names); err != nil {
		return err
	}
	s.topics = slices.DeleteFunc(all, func(t trash.Topic) bool { return !selected.Matches(t.Name) })
	if unmatched := selected.Unmatched(names); len(unmatched) > 0 || len(names) == 0 && o.id.Seen() {
		return fmt.Errorf(
			"the trash has no %s. It keeps a deleted topic for %s, unless a disk needs the space. "+
				"With the default of 0 the trash is off; gregor trash list shows what it has",
			o.wanted(unmatched), metadata.TrashRetentionKey)
	}
	if err := do(s); err != nil {
		return tool.OrInterrupted(ctx, err)
	}
	return nil
}

// wanted returns the topics and the id from the command line, formatted for a message.
func (o *options) wanted(unmatched []string) string {
	text := "topic"
	if len(unmatched) > 0 {
		text += " " + strconv.Quote(tool.HideSecret(strings.Join(unmatched, ", ")))
	}
	if o.id.Seen() {
		text += " with the id " + strconv.Quote(o.id.Value())
	}
	return text
}

func (s *session) say(format string, args ...any) { fmt.Fprintf(s.text, format+"\n", args...) }

func buildList(f *tool.Flags) tool.Action {
	f.About = "Lists the deleted topics that can be restored, or the selected ones. Brokers keep them for " +
		metadata.TrashRetentionKey + "."
	f.Examples = []string{"gregor trash list --bootstrap-server localhost:9092"}
	o := newSelectingOptions(f)
	return func(ctx context.Context, streams tool.IO) error {
		return o.run(ctx, streams, func(s *session) error {
			if !streams.JSONOnly {
				s.printTopics()
			}
			return tool.PrintJSON(s.json, map[string]any{"topics": s.topics})
		})
	}
}

func (s *session) printTopics() {
	if len(s.topics) == 0 {
		s.say("The trash is empty. Deleted topics go into it only if %s is above 0, which is not the default.", metadata.TrashRetentionKey)
		return
	}
	rows := [][]string{{"TOPIC", "ID", "PARTITIONS", "DELETED", "EXPIRES", "STATE"}}
	for _, t := range s.topics {
		rows = append(rows, []string{
			t.Name, t.ID.String(), strconv.Itoa(t.Partitions), timeOf(t.DeletedMs), timeOf(t.ExpiresMs), stateOf(t),
		})
	}
	tool.PrintTable(s.text, rows)
}

func timeOf(ms int64) string {
	if ms == 0 {
		return "-"
	}
	at := time.UnixMilli(ms).UTC()
	if at.Year() > 9999 {
		return "never"
	}
	return at.Format(time.RFC3339)
}

func stateOf(t trash.Topic) string {
	switch {
	case t.Restored:
		return "restored, but waits for the results of transactions in " + partitionsText(t.Undecided)
	case len(t.Incomplete) > 0:
		return "records are missing in " + partitionsText(t.Incomplete)
	case len(t.Undecided) > 0:
		return "transactions have an unknown result in " + partitionsText(t.Undecided)
	case len(t.Waiting) > 0:
		return "brokers are down that have " + partitionsText(t.Waiting)
	}
	return "complete"
}

func partitionsText(ids []int32) string { return words.SomeNamed("partition", ids, namedPartitions) }
