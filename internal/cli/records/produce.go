package records

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"gregor/internal/admin/records/codec"
	"gregor/internal/admin/records/scan"
	"gregor/internal/base/clock"
	"gregor/internal/base/words"
	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
)

// ProduceCommand returns gregor produce.
func ProduceCommand() tool.Command {
	return tool.Command{Name: "produce", Summary: "Write the lines of standard input to a topic", Build: buildProduce}
}

type produceFlags struct {
	input, key, separator, header, partition, ignore *tool.Flag
	keyFormat, valueFormat                           formatFlags
	target                                           *client.Target
}

func buildProduce(f *tool.Flags) tool.Action {
	f.About = "Writes each line of standard input to a topic as one record. If the topic has a schema, the lines are JSON, " +
		"and the schema encodes them. It stops at the first line that fails."
	f.Examples = []string{
		"gregor produce orders < lines",
		"echo 'a1:paid' | gregor produce orders --key-separator : --header source=shell",
		"gregor consume orders --last 5 --output json | gregor produce orders-retry --input json",
	}
	f.TakesTopic()
	o := produceFlags{
		input: f.String("input", "format", "text takes each line as a value. raw does too, but takes any bytes, and ends a line "+
			"only at a line feed. json takes what gregor consume --output json prints.").
			OneOf("text", "raw", "json").Default("text"),
		key:       f.String("key", "key", "The key of all records."),
		separator: f.String("key-separator", "text", `What separates the key from the value in each line, such as : or \t.`),
		header:    f.String("header", "name=value", "A header to add to all records.").Repeatable(),
		partition: f.Int("partition", "number", "The partition of all records. Otherwise the key chooses, as in Kafka's Java client."),
		ignore: f.String("ignore", "member", "With --input json: a field of the input that the new records do not keep.").
			OneOf("partition", "timestamp", "headers").Repeatable(),
		keyFormat:   newFormatFlags(f, "key"),
		valueFormat: newFormatFlags(f, "value"),
		target:      client.NewTarget(f),
	}
	return func(ctx context.Context, io tool.IO) error {
		topic, err := f.Topic()
		if err != nil {
			return err
		}
		if err := o.check(); err != nil {
			return err
		}
		return tool.OrInterrupted(ctx, o.run(ctx, io, topic))
	}
}

func (o produceFlags) check() error {
	for _, header := range o.header.Values() {
		if !strings.Contains(header, "=") {
			return tool.Usagef("Option header is %q, but must be name=value", header)
		}
	}
	if o.separator.Seen() && (o.separator.Value() == "" || o.input.Value() == "json") {
		return tool.Usagef("Option key-separator needs a text that is not empty, and --input text or raw")
	}
	return tool.Exclude(o.key, o.separator)
}

func (o produceFlags) run(ctx context.Context, io tool.IO, name string) error {
	destination, err := o.target.Resolve()
	if err != nil {
		return err
	}
	destination.Announce(io)
	registry, err := destination.Registry(io.Err)
	if err != nil {
		return err
	}
	kafka, closeClient, err := destination.Dial(ctx, io, "produce")
	if err != nil {
		return quietIfCancelled(ctx, err)
	}
	defer closeClient()
	topic, err := lookUpTopic(ctx, io, kafka, destination.Props, name)
	if err != nil {
		return quietIfCancelled(ctx, scan.Denied(err, "Write", name))
	}
	if o.partition.Seen() && (o.partition.Int() < 0 || o.partition.Int() >= topic.partitions) {
		return fmt.Errorf("topic %s has no partition %d; its partitions are 0 to %d", name, o.partition.Int(), topic.partitions-1)
	}
	patience, err := patienceOf(destination.Props)
	if err != nil {
		return err
	}
	registry, unreadable := destination.OrStored(ctx, registry, kafka, name, patience)
	schemas := newSchemas(registry, destination.IsDefault, io.Err)
	if unreadable != nil {
		schemas.unreadable = fmt.Errorf("%w; add --registry URL", unreadable)
	}
	builder := &builder{flags: o, topic: topic, log: io.Err}
	builder.keys = newEncoder(o.keyFormat, name, schemas)
	builder.values = newEncoder(o.valueFormat, name, schemas)
	sender, err := newSender(ctx, io, scan.Through(kafka), destination.Props, topic)
	if err != nil {
		return quietIfCancelled(ctx, err)
	}
	if tool.IsTerminal(io.In) {
		fmt.Fprintln(io.Err, "Type one record on each line. Ctrl-D ends the input.")
	}
	err = sendInput(ctx, io, builder, sender)
	fmt.Fprintf(io.Err, "Wrote %s to %s.\n", words.Count(sender.writer.Written(), "record"), name)
	return err
}

// sendInput writes the input until it ends or a record fails. The lines that are read while one
// window is on its way form the next window.
func sendInput(ctx context.Context, io tool.IO, b *builder, s *sender) error {
	reading, stopReading := context.WithCancel(ctx)
	defer stopReading()
	// After Ctrl-C, the lines that are already read still get a moment.
	sending, stopSending := clock.WithGrace(ctx, client.CloseTimeout)
	defer stopSending()
	waiting := newQueue()
	sent := make(chan error)
	go func() {
		err := s.sendAll(sending, waiting)
		stopReading()
		waiting.close()
		sent <- err
	}()
	readErr := eachLine(io.Input(reading), b.flags.input.Value(), func(number int, text []byte) error {
		l, err := b.build(reading, text)
		if l != nil {
			l.number = number
			waiting.add(l)
		}
		return errors.Join(err, reading.Err())
	})
	readErr = quietIfCancelled(reading, readErr)
	waiting.close()
	return errors.Join(<-sent, readErr)
}

// formatFlags say how to encode the keys, or the values.
type formatFlags struct {
	part                string // part is "key" or "value".
	as, schema, message *tool.Flag
}

func newFormatFlags(f *tool.Flags, part string) formatFlags {
	return formatFlags{
		part: part,
		as: f.String(part+"-as", "format",
			"How to encode the "+part+"s. auto uses the subject TOPIC-"+part+" if there is one, or else text.").
			OneOf(append([]string{codec.Auto}, codec.Encodings()...)...).Default(codec.Auto),
		schema:  f.String(part+"-schema", "subject|id", "The schema of the "+part+"s: the latest version of a subject, or an id."),
		message: f.String(part+"-message", "name", "The Protobuf message of the "+part+"s, if that is not the schema's first."),
	}
}
