package records

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"

	"gregor/internal/admin/records/codec"
	"gregor/internal/admin/records/scan"
	"gregor/internal/base/words"
	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"

	"github.com/twmb/franz-go/pkg/kgo"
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
		input: f.String("input", "format", "text takes each line as a value. json takes what gregor consume --output json prints.").
			OneOf("text", "json").Default("text"),
		key:       f.String("key", "key", "The key of all records."),
		separator: f.String("key-separator", "text", `What separates the key from the value in each line, such as : or \t.`),
		header:    f.String("header", "name=value", "A header to add to all records.").Repeatable(),
		partition: f.Int("partition", "number", "The partition of all records. Otherwise the key chooses, as in Kafka's Java client."),
		ignore: f.String("ignore", "member", "A member of the JSON input that the new records do not keep.").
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
		return tool.Usagef("Option key-separator needs a text that is not empty, and --input text")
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
	topic, err := lookUpTopic(ctx, io, destination, name)
	if err != nil {
		return quietIfCancelled(ctx, scan.Denied(err, "Write", name))
	}
	if o.partition.Seen() && (o.partition.Int() < 0 || o.partition.Int() >= topic.partitions) {
		return fmt.Errorf("topic %s has no partition %d; its partitions are 0 to %d", name, o.partition.Int(), topic.partitions-1)
	}
	schemas := newSchemas(registry, destination.IsDefault, io.Err)
	builder := &builder{flags: o, topic: topic, log: io.Err}
	builder.keys = newEncoder(o.keyFormat, name, schemas)
	builder.values = newEncoder(o.valueFormat, name, schemas)
	sender, err := newSender(ctx, io, destination, topic)
	if err != nil {
		return err
	}
	defer sender.Close()
	if tool.IsTerminal(io.In) {
		fmt.Fprintln(io.Err, "Type one record on each line. Ctrl-D ends the input.")
	}
	written, err := send(ctx, io, builder, sender)
	fmt.Fprintf(io.Err, "Wrote %s to %s.\n", words.Count(written, "record"), name)
	return err
}

func newSender(ctx context.Context, io tool.IO, d *client.Destination, topic topicFacts) (*client.Sender, error) {
	// The client library fills a batch up to max.request.size, so that must fit the topic.
	props := tool.Merge(map[string]string{
		"max.request.size": strconv.Itoa(max(topic.maxBatchBytes, 1024)),
		"buffer.memory":    strconv.Itoa(maxLineBytes),
		"client.id":        "gregor-produce",
		// This is the Java client's default. Lines without keys stay together, and so in order.
		"partitioner.class": "",
	}, d.Props)
	options, err := client.ProducerOptions(props)
	if err != nil {
		return nil, err
	}
	usual, err := client.PartitionerFor(props)
	if err != nil {
		return nil, err
	}
	// The library counts its timeout from a record's timestamp, which may be old. The Sender's is
	// enough.
	options = append(options, kgo.RecordPartitioner(chosenOr{usual}), kgo.RecordDeliveryTimeout(0))
	kafka, err := client.New(io, d.Bootstrap, props, options...)
	if err != nil {
		return nil, err
	}
	return client.NewSender(ctx, kafka, props)
}

// send writes the input until it ends or a record fails, and returns how many records the brokers
// have acknowledged.
func send(ctx context.Context, io tool.IO, b *builder, sender *client.Sender) (int64, error) {
	reading, stopReading := context.WithCancel(ctx)
	defer stopReading()
	var mu sync.Mutex
	var written int64
	var refusal error
	readErr := eachLine(io.Input(reading), b.flags.input.Value() == "json", func(number int, line []byte) error {
		if sender.Ended() {
			stopReading()
		}
		r, err := b.build(reading, line)
		if r == nil || reading.Err() != nil {
			return errors.Join(err, reading.Err())
		}
		sender.Send(r, func(r *kgo.Record, err error) {
			mu.Lock()
			defer mu.Unlock()
			if err == nil {
				written++
			} else if refusal == nil {
				refusal = fmt.Errorf("line %d has failed, and later lines may be written or not: %s", number, b.topic.explain(r, err))
				stopReading()
			}
		})
		return nil
	})
	readErr = quietIfCancelled(reading, readErr)
	flushErr := sender.Flush()
	mu.Lock()
	defer mu.Unlock()
	return written, errors.Join(refusal, readErr, flushErr)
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
