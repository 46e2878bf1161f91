package records

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gregor/internal/admin/records/codec"
	"gregor/internal/admin/records/scan"
	"gregor/internal/admin/records/stored"
	"gregor/internal/base/words"
	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
	registry "gregor/internal/registry/client"
	"gregor/internal/registry/serde"
)

// scanMemoryBytes lets 100 partitions with batches of a megabyte be merged without a second fetch.
const scanMemoryBytes = 256 << 20

// ConsumeCommand returns gregor consume.
func ConsumeCommand() tool.Command {
	return tool.Command{Name: "consume", Summary: "Print or search the records of a topic", Build: buildConsume}
}

type consumeFlags struct {
	query                               queryFlags
	output, keyAs, valueAs, uncommitted *tool.Flag
	target                              *client.Target
}

func buildConsume(f *tool.Flags) tool.Action {
	f.About = "Prints the records of a topic up to its present end, with the partitions merged by time. " +
		"It joins no group, and leaves out aborted records."
	f.Examples = []string{
		"gregor consume orders --last 20",
		`gregor consume orders --from 2h --to 1h --where 'value.status == "FAILED" && value.amount > 100' --output json`,
		"gregor consume orders --follow",
	}
	f.TakesTopic()
	o := consumeFlags{
		query: newQueryFlags(f),
		output: f.String("output", "format", "text prints the values. table and json also print the place, time, key and headers.").
			OneOf("text", "table", "json").Default("text"),
		keyAs:       f.String("key-as", "format", "How to decode the keys.").OneOf(codec.Choices()...).Default(codec.Auto),
		valueAs:     f.String("value-as", "format", "How to decode the values.").OneOf(codec.Choices()...).Default(codec.Auto),
		uncommitted: f.Switch("uncommitted", "Also print the records of aborted and open transactions."),
		target:      client.NewTarget(f),
	}
	return func(ctx context.Context, io tool.IO) error {
		topic, err := f.Topic()
		if err != nil {
			return err
		}
		return tool.OrInterrupted(ctx, quietIfCancelled(ctx, scan.Denied(o.run(ctx, io, topic), "Read", topic)))
	}
}

// quietIfCancelled drops an error that only Ctrl-C has caused.
func quietIfCancelled(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return nil
	}
	return err
}

func (o consumeFlags) run(ctx context.Context, io tool.IO, topic string) error {
	q, err := o.query.read(time.Now())
	if err != nil {
		return err
	}
	destination, err := o.target.Resolve()
	if err != nil {
		return err
	}
	patience, err := client.Duration(destination.Props, "default.api.timeout.ms", 30*time.Second)
	if err != nil {
		return err
	}
	registry, err := destination.Registry(io.Err)
	if err != nil {
		return err
	}
	kafka, closeClient, err := destination.Dial(ctx, io, "consume")
	if err != nil {
		return err
	}
	defer closeClient()
	// After a denial, the first record that needs a schema asks for --registry.
	registry, err = destination.OrStored(ctx, registry, kafka, topic, patience)
	if err != nil && !errors.Is(err, stored.ErrDenied) {
		return err
	}
	decoder, err := o.newDecoder(ctx, registry, topic)
	if err != nil {
		return err
	}
	defer decoder.Close()
	decoder.SetPatience(patience)
	if destination.IsDefault {
		decoder.AllowAbsentRegistry()
	}
	c := &consumer{query: q, decoder: decoder, printer: newPrinter(io.Out, o.output.Value(), decoder), uncommitted: o.uncommitted.Seen()}
	c.gaps = gaps{log: io.Err, beforeWarning: c.printer.flush, filter: q.filter, hasGuessed: map[string]bool{}}
	c.gaps.printsKeys = o.output.Value() != "text"
	options := scan.Options{
		Uncommitted: c.uncommitted, Patience: patience, MemoryBytes: scanMemoryBytes, ReadAhead: true, Skip: c.gaps.skipped,
		Waiting: c.gaps.waiting, Pace: func(context.Context, int) error { return c.printer.flushIfDue() },
	}
	if !q.From.IsZero() || !q.To.IsZero() {
		options.Keep = q.Includes
	}
	c.topic, err = scan.Open(ctx, scan.Through(kafka), topic, options)
	if errors.Is(err, scan.ErrNoTopic) {
		return fmt.Errorf("%w at %s; gregor topics --list shows the topics", err, destination.Bootstrap)
	}
	if err != nil {
		return err
	}
	err = c.run(ctx)
	return cmp.Or(err, c.printer.flush(), c.gaps.result())
}

func (o consumeFlags) newDecoder(ctx context.Context, source *registry.Client, topic string) (*codec.Decoder, error) {
	var schemas *serde.Serde
	if source != nil {
		schemas = serde.New(source)
	}
	return codec.NewDecoder(ctx, schemas, topic, o.keyAs.Value(), o.valueAs.Value())
}

// consumer prints the records that a query chooses.
type consumer struct {
	query
	uncommitted bool
	topic       *scan.Topic
	decoder     *codec.Decoder
	printer     *printer
	gaps        gaps

	key, value codec.Part // key and value belong to the record that matches has seen last.
	printed    int64
}

func (c *consumer) run(ctx context.Context) error {
	all, err := c.topic.Ranges(ctx, c.Selection)
	if err != nil || c.first == 0 {
		return err
	}
	wanted, err := c.narrow(ctx, slices.Clone(all))
	if err != nil {
		return err
	}
	unread, err := c.topic.Forward(ctx, wanted, c.print)
	if err != nil || c.printed == c.first {
		return err
	}
	if !c.follow {
		c.mentionOpenTransactions(ctx, all)
		return nil
	}
	// A partition that has failed continues where it has stopped.
	for _, r := range unread {
		all = append(all, scan.Range{Partition: r.Partition, To: r.From})
	}
	return c.topic.Follow(ctx, c.Selection, all, c.print, c.printer.flush)
}

// narrow applies --offset and --last.
func (c *consumer) narrow(ctx context.Context, ranges []scan.Range) ([]scan.Range, error) {
	for i, r := range ranges {
		ranges[i].From = min(max(r.From, c.offset), r.To)
	}
	switch c.last {
	case -1:
		return ranges, nil
	case 0:
		return nil, nil
	}
	return c.topic.Last(ctx, ranges, c.last, c.matches)
}

func (c *consumer) matches(r *scan.Record) (bool, error) {
	c.decode(r)
	if c.filter == nil {
		return true, nil
	}
	isMatch, err := c.filter.Match(r, c.key, c.value)
	if err != nil {
		return false, err
	}
	if name := c.filter.DecidedByGuess(r, &c.key, &c.value, isMatch); name != "" {
		c.gaps.decidedByGuess(r, name)
	}
	return isMatch, nil
}

func (c *consumer) decode(r *scan.Record) {
	c.decoder.DecodeInto(&r.Record, &c.key, &c.value)
	c.gaps.check(r, "key", &c.key)
	c.gaps.check(r, "value", &c.value)
}

func (c *consumer) print(r *scan.Record) error {
	if ok, err := c.matches(r); !ok || r.Offset < c.offset {
		return err
	}
	if err := c.printer.print(r, &c.key, &c.value); err != nil {
		return err
	}
	c.printed++
	if c.printed == c.first {
		return scan.ErrStop
	}
	return nil
}

func (c *consumer) mentionOpenTransactions(ctx context.Context, read []scan.Range) {
	if c.uncommitted || c.gaps.isIncomplete {
		return
	}
	var partitions []int32
	for _, r := range c.topic.HeldBack(ctx, read) {
		partitions = append(partitions, r.Partition)
	}
	if len(partitions) > 0 {
		c.gaps.warn("An open transaction holds back newer records in %s. --uncommitted prints them too.",
			words.SomeNamed("partition", partitions, 5))
	}
}
