package console

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/charset"
	"gregor/internal/base/words"
	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

func (f *producerFlags) run(ctx context.Context, io tool.IO) error {
	if err := tool.Require(f.topic); err != nil {
		return err
	}
	if _, err := client.ParseBootstrap(f.connection.Bootstrap.Value()); err != nil {
		return tool.Usagef("%v", err)
	}
	switch class := f.reader.Value(); {
	case class == "org.apache.kafka.tools.LineMessageReader", class == "kafka.tools.ConsoleProducer$LineMessageReader":
	case typeOfClass(readerClass, class) != "":
	default:
		return fmt.Errorf("--line-reader %s: a Java class cannot be loaded here; leave the option out to read line by line",
			f.reader.Value())
	}
	props, err := f.properties()
	if err != nil {
		return err
	}
	opts, err := client.ProducerOptions(props)
	if err != nil {
		return err
	}
	// Like Kafka's producer, retry for delivery.timeout.ms while the topic is missing.
	opts = append(opts, kgo.UnknownTopicRetries(-1))
	maxBlock, err := client.Duration(props, "max.block.ms", time.Minute)
	if err != nil {
		return err
	}
	io.AnnounceOrigin()
	reader, err := f.newReader(ctx, io)
	if err != nil {
		return err
	}
	// Limit the wait for the first broker connection to max.block.ms.
	props["default.api.timeout.ms"] = strconv.FormatInt(maxBlock.Milliseconds(), 10)
	p := &consoleProducer{
		io: io, sync: f.sync.Seen(), maxBlock: maxBlock, bootstrap: f.connection.Bootstrap.Value(), props: props, opts: opts,
	}
	p.unsent.arrived = make(chan struct{}, 1)
	if err := p.connect(ctx); err != nil {
		return err
	}
	defer func() { p.sender.Close() }()
	return p.run(ctx, f.topic.Value(), reader)
}

// recordReader returns the records of the input, and then io.EOF.
type recordReader interface {
	Next() (*kgo.Record, error)
}

func (f *producerFlags) newReader(ctx context.Context, io tool.IO) (recordReader, error) {
	var props map[string]string
	if f.readerConfig.Seen() {
		var err error
		props, err = tool.LoadProperties(f.readerConfig.Value())
		if err != nil {
			return nil, err
		}
	}
	props = tool.Merge(props, tool.KeyValues(f.readerProperty.Values()))
	tool.WarnNotBoolean(io.Err, props, "parse.key", "parse.headers", "ignore.error")
	tool.WarnMisspelled(io.Err, props, "parse.key", "parse.headers", "ignore.error", "null.marker", "key.separator",
		"headers.delimiter", "headers.separator", "headers.key.separator", client.RegistryURLKey)
	kind := typeOfClass(readerClass, f.reader.Value())
	if _, hasRegistry := props[client.RegistryURLKey]; kind == "" && !hasRegistry {
		if len(tool.Below(props, "value.schema")) > 0 {
			fmt.Fprintf(io.Err, "WARN The lines are sent as they are, in spite of the schema. Add --reader-property %s.\n",
				words.Command(client.RegistryURLKey+"=URL"))
		}
		return newLineReader(&bomWarner{Reader: io.In, log: io.Err}, f.topic.Value(), props, prompter(io))
	}
	lines, err := newLineReader(charset.NewReader(io.In), f.topic.Value(), props, prompter(io))
	if err != nil {
		return nil, err
	}
	settings, err := settingsOfRegistry(f.connection, props, io.Err)
	if err != nil {
		return nil, err
	}
	return newEncodingReader(ctx, lines, kind, settings, io.Err)
}

// prompter returns a function that prints the prompt ">". The function does nothing unless the tool
// runs in a terminal.
func prompter(io tool.IO) func() {
	if !tool.IsTerminal(io.In) || !tool.IsTerminal(io.Out) {
		return func() {}
	}
	return func() { fmt.Fprint(io.Out, ">") }
}

type consoleProducer struct {
	io        tool.IO
	sync      bool
	maxBlock  time.Duration
	bootstrap string
	props     map[string]string
	opts      []kgo.Opt

	client *kgo.Client
	sender *client.Sender
	unsent unsentRecords
	// withoutTopic counts the records that were given up because their topic was missing.
	withoutTopic atomic.Int64
	hasFailed    atomic.Bool // whether any record was given up

	mu sync.Mutex // guards io.Err
}

func (p *consoleProducer) connect(ctx context.Context) error {
	cl, err := client.New(p.io, p.bootstrap, p.props, p.opts...)
	if err != nil {
		return err
	}
	sender, err := client.NewSender(ctx, cl, p.props)
	if err != nil {
		return err
	}
	p.client, p.sender = cl, sender
	return nil
}

func (p *consoleProducer) run(ctx context.Context, topic string, reader recordReader) error {
	type line struct {
		record *kgo.Record
		err    error
	}
	// Read in a separate goroutine, because a read from a terminal cannot be cancelled. After
	// Ctrl-C that goroutine may stay blocked until the process exits.
	lines := make(chan line)
	gone := make(chan struct{})
	defer close(gone)
	go func() {
		for {
			record, err := reader.Next()
			select {
			case lines <- line{record, err}:
			case <-gone:
				return
			}
			if err != nil {
				return
			}
		}
	}()
	known := false
	for position := int64(0); !p.sender.Ended(); position++ {
		var next line
		select {
		case <-ctx.Done():
			return p.finish(ctx, nil)
		case <-p.unsent.arrived:
			if err := p.flush(ctx); err != nil {
				return tool.OrInterrupted(ctx, err)
			}
			continue
		case next = <-lines:
		}
		if next.err == io.EOF {
			return p.finish(ctx, nil)
		}
		if next.err != nil {
			return p.finish(ctx, next.err)
		}
		if !known {
			if err := p.waitForTopic(ctx, topic); err != nil {
				return err
			}
			known = true
		}
		if !p.sync {
			p.sender.Send(next.record, func(r *kgo.Record, err error) { p.keepOrLog(position, r, err) })
			continue
		}
		if err := p.sendAndWait(ctx, next.record); err != nil {
			//nolint:staticcheck // Kafka's words
			return tool.OrInterrupted(ctx, fmt.Errorf("Error when sending message to topic %s: %s", topic, sendError(next.record, err)))
		}
	}
	return p.finish(ctx, nil)
}

// finish waits until all sent records are acknowledged. readErr is the error that ended the input
// early, if any.
func (p *consoleProducer) finish(ctx context.Context, readErr error) error {
	if ctx.Err() != nil {
		readErr = nil // The read failed only because of the interruption.
	}
	err := errors.Join(readErr, p.flush(ctx))
	if lost := int(p.withoutTopic.Load()); lost > 0 {
		err = errors.Join(err, fmt.Errorf("the topic was deleted, and lacks %s of the input", words.Count(lost, "record")))
	}
	if err == nil && ctx.Err() == nil {
		return tool.FailIf(p.hasFailed.Load())
	}
	return tool.OrInterrupted(ctx, err)
}

// waitForTopic waits up to max.block.ms for the topic to exist. The brokers create it if
// auto.create.topics.enable is set.
func (p *consoleProducer) waitForTopic(ctx context.Context, topic string) error {
	limited, cancel := context.WithTimeout(ctx, p.maxBlock)
	defer cancel()
	defer client.EndWith(limited, p.client)()
	_, err := awaitTopic(limited, p.client, topic, true, p.io)
	switch {
	case ctx.Err() != nil:
		//nolint:staticcheck // a sentence for the user
		return tool.OrInterrupted(ctx, fmt.Errorf("The input was not sent, because topic %s was not available yet.", topic))
	case errors.Is(err, context.DeadlineExceeded) && len(p.client.DiscoveredBrokers()) == 0:
		//nolint:staticcheck // Kafka's words
		return fmt.Errorf(
			"Topic %s not present in metadata after %d ms. No broker has answered, so the input was not sent. Check --bootstrap-server",
			topic, p.maxBlock.Milliseconds())
	case errors.Is(err, context.DeadlineExceeded):
		//nolint:staticcheck // Kafka's words
		return fmt.Errorf("Topic %s not present in metadata after %d ms. Create it, or set auto.create.topics.enable=true on the brokers",
			topic, p.maxBlock.Milliseconds())
	}
	return err
}

func (p *consoleProducer) warn(format string, args ...any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	fmt.Fprintf(p.io.Err, format, args...)
}

// log reports a failed record on standard error. As in Kafka's tool, the producer then continues.
func (p *consoleProducer) log(r *kgo.Record, err error) {
	if err == nil {
		return
	}
	p.hasFailed.Store(true)
	if errors.Is(err, kerr.UnknownTopicOrPartition) || errors.Is(err, kerr.UnknownTopicID) {
		p.withoutTopic.Add(1)
	}
	size := func(b []byte) string {
		if b == nil {
			return "null"
		}
		return fmt.Sprintf("%d bytes", len(b))
	}
	p.warn("ERROR Error when sending message to topic %s with key: %s, value: %s with error: %s\n",
		r.Topic, size(r.Key), size(r.Value), sendError(r, err))
}

// sendError returns Kafka's message for a failed record, with advice for common causes.
func sendError(r *kgo.Record, err error) string {
	switch {
	case errors.Is(err, kerr.MessageTooLarge):
		return "The record is larger than max.request.size (--command-property max.request.size=...) or than the topic's max.message.bytes allows."
	case errors.Is(err, kgo.ErrRecordTimeout):
		return "The record was not acknowledged within delivery.timeout.ms. If a broker has refused it, gregor doctor shows why."
	case errors.Is(err, kerr.InvalidRecord):
		text := tool.KafkaMessage(err, nil)
		if r.Key == nil {
			text += " It has no key. If the topic has cleanup.policy=compact, that is the cause (--reader-property parse.key=true)."
		}
		return text +
			" If the topic has schema validation, the cause may be that the record names no registered schema (--reader-property schema.registry.url=...)."
	}
	return tool.KafkaMessage(err, nil)
}
