package console

import (
	"fmt"
	"strings"

	"gregor/internal/cli/tool"
	"gregor/internal/registry/schema"
)

// Format is a schema type, with the names that Confluent uses for it.
type Format struct {
	kind       schema.Type
	title      string // the name in help texts
	word       string // the name in kafka-NAME-console-producer
	subpackage string // the Java subpackage of Confluent's classes
	class      string // as in Confluent's class names, such as "JsonSchema"
	extension  string
}

// These are the supported schema formats.
var (
	Avro       = Format{schema.Avro, "Avro", "avro", "", "Avro", ".avsc"}
	Protobuf   = Format{schema.Protobuf, "Protobuf", "protobuf", "protobuf.", "Protobuf", ".proto"}
	JSONSchema = Format{schema.JSON, "JSON Schema", "json-schema", "json.", "JsonSchema", ".json"}
)

// These format strings yield Confluent's class names; see Format.className.
const (
	readerClass       = "io.confluent.kafka.formatter.%s%sMessageReader"
	formatterClass    = "io.confluent.kafka.formatter.%s%sMessageFormatter"
	serializerClass   = "io.confluent.kafka.serializers.%sKafka%sSerializer"
	deserializerClass = "io.confluent.kafka.serializers.%sKafka%sDeserializer"
)

func (f Format) className(pattern string) string { return fmt.Sprintf(pattern, f.subpackage, f.class) }

// typeOfClass returns the schema type that a Confluent Java class handles, such as Avro for
// KafkaAvroSerializer. It returns "" if the class name does not fit pattern, a format string.
func typeOfClass(pattern, class string) schema.Type {
	for _, f := range []Format{Avro, Protobuf, JSONSchema} {
		if f.className(pattern) == strings.TrimSpace(class) {
			return f.kind
		}
	}
	return ""
}

// ProducerCommand returns a console producer whose default --line-reader encodes records in format
// f.
func (f Format) ProducerCommand() tool.Command {
	c := f.command("producer", "Encode each line of JSON with "+f.title+", and send it to a topic.")
	c.Build = func(flags *tool.Flags) tool.Action {
		action := buildConsoleProducer(flags)
		flags.Lookup("line-reader").Default(f.className(readerClass))
		flags.About = c.Summary + "\nWithout a schema among the properties it uses the latest one of the subject TOPIC-value."
		flags.Examples = examples(c,
			"--property value.schema.file=order"+f.extension,
			"--property schema.registry.url=http://registry:8081 --property value.schema.id=7",
			"--property parse.key=true --property key.serializer=org.apache.kafka.common.serialization.StringSerializer")
		return action
	}
	return c
}

// ConsumerCommand returns a console consumer whose default --formatter decodes records in format f.
func (f Format) ConsumerCommand() tool.Command {
	c := f.command("consumer", "Print records that were encoded with "+f.title+" as JSON.")
	c.Build = func(flags *tool.Flags) tool.Action {
		action := buildConsoleConsumer(flags)
		flags.Lookup("formatter").Default(f.className(formatterClass))
		flags.About = c.Summary
		flags.Examples = examples(c,
			"--from-beginning",
			"--property schema.registry.url=http://registry:8081 --property print.schema.ids=true",
			"--property print.key=true --key-deserializer org.apache.kafka.common.serialization.StringDeserializer")
		return action
	}
	return c
}

func (f Format) command(role, summary string) tool.Command {
	name := f.word + "-console-" + role
	return tool.Command{Name: name, Script: "kafka-" + name, NoSuffix: true, Summary: summary, Raw: true}
}

func examples(c tool.Command, options ...string) (lines []string) {
	for _, option := range options {
		lines = append(lines, c.Script+" --bootstrap-server localhost:9092 --topic orders "+option)
	}
	return lines
}
