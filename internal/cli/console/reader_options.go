package console

import (
	"context"
	"strings"

	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
)

// readerFlags are the options that the consumer and the share consumer have in common.
type readerFlags struct {
	*tool.Flags
	connection *client.Connection
	// Each tool declares these with its own help text.
	topic, group, skipErrors                             *tool.Flag
	maxMessages, timeout                                 *tool.Flag
	formatter, formatterProperty, formatterConfig        *tool.Flag
	keyDeserializer, valueDeserializer, property, events *tool.Flag
}

func (f *readerFlags) declareCommon() {
	f.maxMessages = f.Int("max-messages", "number", "Stop after this many records.")
	f.timeout = f.Long("timeout-ms", "ms", "Stop when no record arrives for this long.")
	f.property = f.String("command-property", "key=value",
		"A setting of the consumer. It wins over --command-config. May be repeated.").Repeatable()
	f.Alias(f.property, "consumer-property")
	f.formatter = f.String("formatter", "class", "How to print a record: "+formatterNames+
		" of org.apache.kafka.tools.consumer, or Confluent's formatter for Avro, Protobuf or JSON Schema.").
		Default("org.apache.kafka.tools.consumer.DefaultMessageFormatter")
	f.formatterProperty = f.String("formatter-property", "key=value",
		"What to print. May be repeated.\nprint.timestamp, print.partition, print.offset, print.delivery, print.headers, print.key, print.value=true|false,\nkey.separator, line.separator, headers.separator, null.literal,\nkey.deserializer, value.deserializer, headers.deserializer=class\nTo decode with a registry: schema.registry.url, print.schema.ids, schema.id.separator, basic.auth.user.info, schema.registry.ssl.*").
		Repeatable()
	f.Alias(f.formatterProperty, "property")
	f.formatterConfig = f.String("formatter-config", "file", "A properties file with the same settings as --formatter-property.")
	f.keyDeserializer = f.String("key-deserializer",
		"class", "The deserializer that decodes the keys, for example org.apache.kafka.common.serialization.LongDeserializer.")
	f.valueDeserializer = f.String("value-deserializer", "class",
		"The deserializer that decodes the values, as for --key-deserializer.")
	f.events = f.Switch("enable-systest-events", "Print shutdown_complete at the end (for Kafka's system tests).")
}

// settings returns the client properties from the file and from --command-property. It also returns
// the group id, if one is given as a property or with --group.
func (f *readerFlags) settings() (props map[string]string, group string, err error) {
	fromFile, err := f.connection.Properties()
	if err != nil {
		return nil, "", err
	}
	extra := tool.KeyValues(f.property.Values())
	var groups []string
	for _, id := range []string{f.group.Value(), fromFile["group.id"], extra["group.id"]} {
		if id != "" && id != group {
			groups, group = append(groups, id), id
		}
	}
	if len(groups) > 1 {
		return nil, "",
			tool.Usagef(
				"The group ids provided in different places (directly using '--group', via '--command-property', or via '--command-config') do not match. Detected group ids: '%s'",
				strings.Join(groups, "', '"))
	}
	props, err = client.WithOverrides(fromFile, f.property.Values())
	return props, group, err
}

func (f *readerFlags) formatterFor(ctx context.Context, io tool.IO) (formatter, error) {
	fromFile := map[string]string{}
	if f.formatterConfig.Seen() {
		var err error
		if fromFile, err = tool.LoadProperties(f.formatterConfig.Value()); err != nil {
			return nil, err
		}
	}
	classes := map[string]string{}
	for key, flag := range map[string]*tool.Flag{"key.deserializer": f.keyDeserializer, "value.deserializer": f.valueDeserializer} {
		if flag.Value() != "" {
			classes[key] = flag.Value()
		}
	}
	props := tool.Merge(fromFile, classes, tool.KeyValues(f.formatterProperty.Values()))
	return newRegistryFormatter(ctx, f.formatter.Value(), props, f.connection, io.Err)
}

// newConsumer creates a console consumer from the flags. Before using it, the caller must set
// consoleConsumer.print and call consoleConsumer.connect.
func (f *readerFlags) newConsumer(ctx context.Context, io tool.IO, props map[string]string) (*consoleConsumer, error) {
	print, err := f.formatterFor(ctx, io)
	if err != nil {
		return nil, err
	}
	c := &consoleConsumer{
		started: make(chan struct{}),
		io:      io, formatter: print, max: -1, skipErrors: f.skipErrors.Seen(), events: f.events.Seen(),
		topic: f.topic.Value(), partition: -1, createTopic: props["allow.auto.create.topics"] != "false", positions: newPositions(),
	}
	if f.maxMessages.Seen() {
		c.max = f.maxMessages.Int()
	}
	if f.timeout.Seen() && f.timeout.Int64() >= 0 {
		c.timeout = client.Milliseconds(f.timeout.Int64())
		c.hasTimeout = true
	}
	return c, nil
}
