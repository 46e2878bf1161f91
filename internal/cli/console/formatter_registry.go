package console

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"

	"gregor/internal/base/words"
	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
	registry "gregor/internal/registry/client"
	"gregor/internal/registry/serde"

	"github.com/twmb/franz-go/pkg/kgo"
)

// errNotSkipped marks a formatting failure that is not the record's fault, such as an unreachable
// schema registry. The consumer must not skip the record. Otherwise it would skip all following
// records too, because they fail in the same way.
var errNotSkipped = errors.New("the record stays unread")

// newRegistryFormatter is like newFormatter, but also supports Confluent's formatters and
// deserializers, which use a schema registry.
func newRegistryFormatter(ctx context.Context, class string, props map[string]string, kafka *client.Connection,
	log io.Writer,
) (formatter, error) {
	isConfluents := typeOfClass(formatterClass, class) != ""
	if isConfluents {
		class = "DefaultMessageFormatter"
	}
	plain := tool.Merge(props)
	columns := map[string]*schemaColumn{}
	for _, side := range []string{"key", "value"} {
		key := side + ".deserializer"
		isNamed := typeOfClass(deserializerClass, props[key]) != ""
		needsSchema := isNamed || isConfluents && (side == "value" || props[key] == "")
		mayHaveSchema := props[key] == "" && props[client.RegistryURLKey] != ""
		if !needsSchema && !mayHaveSchema {
			continue
		}
		delete(plain, key)
		settings, err := settingsOfRegistry(kafka, tool.Merge(props, tool.Below(props, key+".")), log)
		if err != nil {
			return nil, err
		}
		column, err := newSchemaColumn(ctx, side, needsSchema, settings, log)
		if err != nil {
			return nil, err
		}
		columns[side] = column
	}
	f, err := newFormatter(class, plain, log)
	if withColumns, ok := f.(interface {
		decodeWith(key, value *schemaColumn)
	}); ok && err == nil {
		withColumns.decodeWith(columns["key"], columns["value"])
	}
	return f, err
}

func (f *defaultFormatter) decodeWith(key, value *schemaColumn) {
	f.keySchemas = key
	f.valueSchemas = value
}

// schemaColumn decodes the keys or the values of records with their schemas, and prints them as
// JSON.
type schemaColumn struct {
	side        string // key or value
	decode      func(serde.Part) (serde.Decoded, error)
	needsSchema bool // If false, data without a known schema is printed unchanged.
	printID     bool
	idSeparator string
	log         io.Writer
	warned      map[string]bool // the schemas and message indexes that have had their warning
}

// maxGuessWarnings limits the warnings of a column about guessed types, and so their memory.
const maxGuessWarnings = 100

func newSchemaColumn(ctx context.Context, side string, needsSchema bool, props map[string]string, log io.Writer) (*schemaColumn, error) {
	if err := checkSupported(props); err != nil {
		return nil, err
	}
	connection, err := client.Registry(props, log)
	if err != nil {
		return nil, err
	}
	schemas := serde.New(connection)
	c := &schemaColumn{side: side, needsSchema: needsSchema, idSeparator: "\t", log: log, warned: map[string]bool{}}
	c.decode = func(p serde.Part) (serde.Decoded, error) { return schemas.Decode(ctx, p) }
	if separator, ok := props["schema.id.separator"]; ok {
		c.idSeparator = separator
	}
	c.printID, err = boolean(props, "print.schema.ids", false)
	return c, err
}

func (c *schemaColumn) text(r *kgo.Record, null string) ([]byte, error) {
	part := serde.Value(r.Topic, r.Value, r.Headers)
	if c.side == "key" {
		part = serde.Key(r.Topic, r.Key, r.Headers)
	}
	if part.Data == nil {
		return c.withID([]byte(null), null), nil
	}
	decoded, err := c.decode(part)
	switch {
	case err == nil:
		c.warnOfGuess(r, decoded)
		return c.withID(decoded.JSON, decoded.Name.String()), nil
	case !c.needsSchema && (errors.Is(err, serde.ErrNoSchema) || registry.IsNotFound(err)):
		return c.withID(part.Data, null), nil
	}
	return nil, c.explain(err)
}

// warnOfGuess warns if the Protobuf type of a record is a guess, once for each schema and message
// indexes. The JSON cannot say so, because it must be that of Confluent's consumer.
func (c *schemaColumn) warnOfGuess(r *kgo.Record, d serde.Decoded) {
	if len(d.MayAlsoBe) == 0 || len(c.warned) == maxGuessWarnings {
		return
	}
	kind := fmt.Sprint(d.Name, d.Indexes)
	if c.warned[kind] {
		return
	}
	c.warned[kind] = true
	fmt.Fprintf(c.log, "WARN The %s at offset %d of %s-%d is printed as %s, but may also be %s of schema %v, "+
		"because serializers number the types after a map differently. Later records of this type get no warning; "+
		"gregor consume marks each one.\n", c.side, r.Offset, r.Topic, r.Partition, d.Message, words.Some(d.MayAlsoBe, 10), d.Name)
	if len(c.warned) == maxGuessWarnings {
		fmt.Fprintf(c.log, "WARN Further %ss of uncertain types get no warning.\n", c.side)
	}
}

func (c *schemaColumn) withID(text []byte, id string) []byte {
	if !c.printID {
		return text
	}
	return fmt.Appendf(nil, "%s%s%s", text, c.idSeparator, id)
}

func (c *schemaColumn) explain(err error) error {
	text := fmt.Sprintf("the %s cannot be decoded: %s", c.side, client.ExplainRegistry(err))
	switch status := registry.Status(err); {
	case errors.Is(err, context.Canceled):
		return errors.Join(err, errNotSkipped)
	case errors.Is(err, registry.ErrUnavailable), status == http.StatusUnauthorized, status == http.StatusForbidden:
		return fmt.Errorf("%w, because %s", errNotSkipped, text)
	case errors.Is(err, serde.ErrNoSchema) && c.side == "key":
		text += ". For keys of text add --key-deserializer org.apache.kafka.common.serialization.StringDeserializer"
	}
	return errors.New(text)
}
