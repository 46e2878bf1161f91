package dump

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"os"
	"slices"
	"strings"

	"gregor/internal/admin/records/dump"
	"gregor/internal/base/words"
	"gregor/internal/cli/client"
	"gregor/internal/cli/screen"
	"gregor/internal/cli/tool"
)

// LoadCommand returns the command `gregor load`.
func LoadCommand() tool.Command {
	return tool.Command{Name: "load", Summary: "Write the records of a dump to a topic", Build: func(f *tool.Flags) tool.Action {
		f.About = "Checks a file of gregor dump, and writes its records to a topic. A missing topic is created like the original."
		f.Examples = []string{"gregor load orders-copy --file orders.dump", "gregor load orders --file old.dump --config retention.ms=-1"}
		c := loadCommand{
			options: newOptions(f, "load", "The file that gregor dump has written.",
				"Register no schemas, and keep the schema ids as they are."),
			append:    f.Switch("append", "Load into a topic that already has records."),
			allowLoss: f.Switch("allow-loss", "Load although the topic's settings remove records or replace their timestamps."),
			config:    f.String("config", "name=value", "A setting of the new topic, in place of the original's.").Repeatable(),
			replicas:  f.Int("replication-factor", "number", "The replication factor of the new topic, in place of the original's."),
		}
		return c.run
	}}
}

type loadCommand struct {
	options
	append, allowLoss, config, replicas *tool.Flag
}

func (c loadCommand) run(ctx context.Context, streams tool.IO) error {
	choices, err := c.choices()
	if err != nil {
		return err
	}
	destination, err := c.resolve()
	if err != nil {
		return err
	}
	destination.Announce(streams)
	topic := c.flags.Rest[0]
	loaded, err := c.load(ctx, streams, destination, choices)
	if err != nil {
		exit := fail(ctx, streams, "load", err)
		printChanges(streams.Err, topic, loaded)
		printUnfinished(streams.Err, topic, loaded)
		return exit
	}
	printChanges(streams.Out, topic, loaded)
	if loaded.Rewritten > 0 {
		fmt.Fprintf(streams.Out, "Replaced the schema ids in %s.\n", words.Count(loaded.Rewritten, "record"))
	}
	fmt.Fprintf(streams.Out, "Loaded %s into topic %s.\n", words.Count(loaded.Sum().Written, "record"), topic)
	return nil
}

func (c loadCommand) choices() (dump.LoadOptions, error) {
	o := dump.LoadOptions{Append: c.append.Seen(), AllowLoss: c.allowLoss.Seen(), Settings: tool.KeyValues(c.config.Values())}
	for _, setting := range c.config.Values() {
		if !strings.Contains(setting, "=") {
			return o, tool.Usagef("--config needs name=value, but got %q", setting)
		}
	}
	if c.replicas.Seen() {
		if c.replicas.Int() < 1 || c.replicas.Int() > math.MaxInt16 {
			return o, tool.Usagef("--replication-factor must be from 1 to %d", math.MaxInt16)
		}
		o.ReplicationFactor = int16(c.replicas.Int())
	}
	return o, nil
}

func (c loadCommand) load(ctx context.Context, streams tool.IO, d *client.Destination, o dump.LoadOptions) (dump.Loaded, error) {
	content, sizeBytes, err := openOrdinary(c.file.Value())
	if err != nil {
		return dump.Loaded{}, fmt.Errorf("%s cannot be read: %w", c.file.Value(), tool.Cause(err))
	}
	defer func() { _ = content.Close() }()
	status := screen.NewProgress(streams.Err)
	defer status.End()
	file, err := dump.Verify(ctx, content, sizeBytes, status)
	if err != nil {
		return dump.Loaded{}, fmt.Errorf("%s: %w", c.file.Value(), err)
	}
	topic, hangUp, err := c.connect(ctx, streams, d, status)
	if err != nil {
		return dump.Loaded{}, err
	}
	defer hangUp()
	return dump.Load(ctx, topic, file, o)
}

// openOrdinary looks at the kind of file first, because opening a pipe can block for ever.
func openOrdinary(path string) (file *os.File, sizeBytes int64, err error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, 0, err
	}
	if !info.Mode().IsRegular() {
		return nil, 0, errors.New("it is not an ordinary file. A dump is read twice, so save the data of a pipe to a file first")
	}
	file, err = os.Open(path)
	return file, info.Size(), err
}

func printChanges(w io.Writer, topic string, l dump.Loaded) {
	for _, subject := range slices.Sorted(maps.Keys(l.Registered)) {
		fmt.Fprintf(w, "Registered %s under subject %s.\n", words.Count(l.Registered[subject], "schema"), tool.Cell(subject))
	}
	if l.Created {
		fmt.Fprintf(w, "Created topic %s with %s.\n", topic, words.Count(len(l.Partitions), "partition"))
	}
	if l.MayBeCreated {
		fmt.Fprintf(w, "Topic %s may have been created.\n", topic)
	}
}

// printUnfinished says what a load that has ended early has written, and what is left to do.
func printUnfinished(w io.Writer, topic string, l dump.Loaded) {
	switch sum := l.Sum(); {
	case sum.Written+sum.InDoubt == 0:
		fmt.Fprintln(w, "No record was written.")
	case sum.Written == sum.Total:
		fmt.Fprintf(w, "All records were written to topic %s.\n", topic)
	default:
		fmt.Fprintf(w, "Topic %s got %d of %s, the first ones of each partition:\n", topic, sum.Written, words.Count(sum.Total, "record"))
		rows := [][]string{{"PARTITION", "WRITTEN", "IN-DOUBT", "IN-DUMP"}}
		for partition, c := range l.Partitions {
			if c.Total > 0 {
				rows = append(rows, []string{fmt.Sprint(partition), fmt.Sprint(c.Written), fmt.Sprint(c.InDoubt), fmt.Sprint(c.Total)})
			}
		}
		tool.PrintTable(w, rows)
		if sum.InDoubt > 0 {
			fmt.Fprintln(w, "Records in doubt were sent, but not acknowledged. A partition has all of them or none.")
		}
		fmt.Fprintln(w, "Another load starts from the first record, so load into a new or empty topic.")
	}
	if l.FinishCommand != "" {
		fmt.Fprintf(w, "Some settings of the topic are still relaxed for the load. When it has all records, run: %s\n", l.FinishCommand)
	}
}
