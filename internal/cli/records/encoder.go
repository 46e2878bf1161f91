package records

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"gregor/internal/admin/records/codec"
	"gregor/internal/cli/client"
	"gregor/internal/protocol/record"
	"gregor/internal/registry/framing"
)

// encoder encodes the keys, or the values, of the input.
type encoder struct {
	formatFlags
	subject string
	header  string // header is the name of the header that can name the schema.
	schemas *schemas
}

func newEncoder(flags formatFlags, topic string, s *schemas) *encoder {
	e := &encoder{formatFlags: flags, subject: topic + "-" + flags.part, header: framing.ValueHeader, schemas: s}
	if flags.part == "key" {
		e.header = framing.KeyHeader
	}
	return e
}

// formatOf chooses the format: an option wins over the input, and the input over the topic's
// schema.
func (e *encoder) formatOf(ctx context.Context, t codec.Typed) (string, error) {
	switch {
	case t.Format == "base64" || t.Format == "hex": // The input has the very bytes.
		return t.Format, nil
	case e.as.Value() != codec.Auto:
		return e.as.Value(), nil
	case e.schema.Seen() || e.message.Seen():
		return "schema", nil
	case t.Format != "":
		return t.Format, nil
	}
	latest, err := e.schemas.latest(ctx, e.subject)
	switch {
	case err != nil:
		return "", fmt.Errorf("cannot tell whether the %ss need a schema; --%[1]s-as text writes them without one: %s",
			e.part, client.ExplainRegistry(err))
	case latest != nil:
		return "schema", nil
	}
	return "text", nil
}

// encode returns the bytes of a key or value. It corrects the header of r that names the schema.
func (e *encoder) encode(ctx context.Context, t codec.Typed, r *record.Record) ([]byte, error) {
	if t.Text == nil {
		return nil, nil
	}
	format, err := e.formatOf(ctx, t)
	if err != nil {
		return nil, err
	}
	count := len(r.Headers)
	if format == "schema" || t.Format == "schema" {
		r.Headers = slices.DeleteFunc(r.Headers, func(h record.Header) bool { return h.Key == e.header })
	}
	if format != "schema" {
		data, err := t.Encode(format)
		if err != nil {
			return nil, fmt.Errorf("the %s is not %s: %w", e.part, format, err)
		}
		return data, nil
	}
	w := wish{subject: e.subject, chosen: e.schema.Value(), original: t.Schema}
	w.options.Natural = true
	w.options.Message = cmp.Or(e.message.Value(), t.Message)
	w.options.InHeader = len(r.Headers) < count
	found, err := e.schemas.encoder(ctx, w)
	if err != nil {
		return nil, fmt.Errorf("the %s needs a schema: %s", e.part, client.ExplainRegistry(err))
	}
	data, header, err := found.encode(t)
	if err != nil {
		return nil, fmt.Errorf("the %s does not fit %s: %v", e.part, found.name, err)
	}
	if header != nil {
		r.Headers = append(r.Headers, record.Header{Key: e.header, Value: header})
	}
	return data, nil
}
