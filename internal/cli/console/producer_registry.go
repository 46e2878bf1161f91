package console

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"gregor/internal/base/charset"
	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
	registry "gregor/internal/registry/client"
	"gregor/internal/registry/framing"
	"gregor/internal/registry/schema"
	"gregor/internal/registry/serde"

	"github.com/twmb/franz-go/pkg/kgo"
)

// encoder serializes the text of a key or value. header is set if the schema's id is sent in a
// record header.
type encoder func(text []byte) (data, header []byte, err error)

// encodingReader reads records from lines of text, and serializes their keys and values with
// schemas from the registry.
type encodingReader struct {
	lines      *lineReader
	key, value encoder
}

// newEncodingReader returns a reader that encodes lines with schemas of the given kind. An empty
// kind allows any schema type.
func newEncodingReader(
	ctx context.Context, lines *lineReader, kind schema.Type, props map[string]string, log io.Writer,
) (*encodingReader, error) {
	if err := checkSupported(props); err != nil {
		return nil, err
	}
	connection, err := client.Registry(props, log)
	if err != nil {
		return nil, err
	}
	choice := schemaChoice{
		registry: connection, serde: serde.New(connection), warnings: log, props: props, topic: lines.topic, kind: kind, side: "value",
	}
	r := &encodingReader{lines: lines}
	r.value, err = choice.encoder(ctx)
	if err == nil && lines.parseKey {
		choice.side = "key"
		r.key, err = keyEncoder(ctx, choice)
	}
	if err != nil {
		return nil, explainEncoding("the schema of the "+choice.side, err)
	}
	return r, nil
}

// Next returns the next record. It skips blank lines, which are not valid JSON.
func (r *encodingReader) Next() (*kgo.Record, error) {
	for {
		line, err := r.lines.line()
		if err != nil {
			return nil, err
		}
		if len(bytes.TrimSpace(line)) > 0 || r.lines.isNull(string(line)) {
			return r.parse(line)
		}
	}
}

func (r *encodingReader) parse(line []byte) (*kgo.Record, error) {
	if err := charset.Check(line); err != nil {
		return nil, fmt.Errorf("line %d: %w; save the input as UTF-8", r.lines.number, err)
	}
	record, err := r.lines.parse(line)
	if err != nil {
		return nil, err
	}
	record.Key, err = encodeFor(record, record.Key, r.key, framing.KeyHeader)
	if err != nil {
		return nil, explainEncoding(fmt.Sprintf("line %d, key", r.lines.number), err)
	}
	record.Value, err = encodeFor(record, record.Value, r.value, framing.ValueHeader)
	if err != nil {
		return nil, explainEncoding(fmt.Sprintf("line %d, value", r.lines.number), err)
	}
	return record, nil
}

func encodeFor(record *kgo.Record, text []byte, encode encoder, headerKey string) ([]byte, error) {
	if text == nil {
		return nil, nil
	}
	data, header, err := encode(text)
	if header != nil {
		record.Headers = append(record.Headers, kgo.RecordHeader{Key: headerKey, Value: header})
	}
	return data, err
}

func explainEncoding(where string, err error) error {
	if errors.Is(err, context.Canceled) {
		return tool.Exit(tool.Interrupted)
	}
	return fmt.Errorf("%s: %s", where, client.ExplainRegistry(err))
}

func keyEncoder(ctx context.Context, choice schemaChoice) (encoder, error) {
	class := choice.get("serializer")
	if kind := typeOfClass(serializerClass, class); kind != "" {
		choice.kind = kind
	} else if class != "" {
		return findSerializer(class)
	}
	encode, err := choice.encoder(ctx)
	if registry.Code(err) != registry.SubjectNotFound || choice.isExplicit() {
		return encode, err
	}
	if choice.kind == "" { // kafka-console-producer sends keys as text by default.
		return asText, nil
	}
	return nil, fmt.Errorf("%w, or for keys of text key.serializer=org.apache.kafka.common.serialization.StringSerializer", err)
}

func findSerializer(class string) (encoder, error) {
	switch strings.TrimPrefix(class, "org.apache.kafka.common.serialization.") {
	case "StringSerializer", "ByteArraySerializer", "UUIDSerializer":
		return asText, nil
	case "ShortSerializer":
		return asInteger(16), nil
	case "IntegerSerializer":
		return asInteger(32), nil
	case "LongSerializer":
		return asInteger(64), nil
	}
	return nil, fmt.Errorf(
		"key.serializer=%s is a Java class that cannot be loaded here: use StringSerializer, ShortSerializer, IntegerSerializer or LongSerializer of org.apache.kafka.common.serialization",
		class)
}

func asText(text []byte) (data, header []byte, err error) { return text, nil, nil }

func asInteger(bits int) encoder {
	return func(text []byte) (data, header []byte, err error) {
		n, err := strconv.ParseInt(string(text), 10, bits)
		if err != nil {
			return nil, nil, fmt.Errorf("%q is not an integer of %d bits", text, bits)
		}
		return binary.BigEndian.AppendUint64(nil, uint64(n))[8-bits/8:], nil, nil
	}
}
