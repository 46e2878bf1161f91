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
	"gregor/internal/registry/serde"
)

// encoder encodes the keys, or the values, of the input.
type encoder struct {
	formatFlags
	topic, subject string
	inRecord       func(topic string, data []byte, headers []record.Header) serde.Part
	header         string // header is the name of the header that can name the schema.
	schemas        *schemas
}

func newEncoder(flags formatFlags, topic string, s *schemas) *encoder {
	e := &encoder{formatFlags: flags, topic: topic, subject: topic + "-" + flags.part, schemas: s}
	e.header, e.inRecord = framing.ValueHeader, serde.Value
	if flags.part == "key" {
		e.header, e.inRecord = framing.KeyHeader, serde.Key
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

// isChosen reports whether an option says how to encode.
func (e *encoder) isChosen() bool {
	return e.as.Value() != codec.Auto || e.schema.Seen() || e.message.Seen()
}

// encode returns the bytes of a key or value. It corrects the header of r that names the schema.
// Only an option can give a copy other bytes than its original.
func (e *encoder) encode(ctx context.Context, t codec.Typed, isCopy bool, r *record.Record) ([]byte, error) {
	if t.Text == nil {
		return nil, nil
	}
	format, err := e.formatOf(ctx, t)
	if err != nil {
		return nil, err
	}
	isCopy = isCopy && !e.isChosen()
	switch {
	case format == "schema" && isCopy && t.Format != "schema":
		return nil, fmt.Errorf("the %s was read without a schema, but subject %s exists; "+
			"--%[1]s-as schema encodes it, and --%[1]s-as text keeps its bytes", e.part, e.subject)
	case format == "schema":
		return e.bySchema(ctx, t, isCopy, r)
	case t.Format == "schema":
		r.Headers = slices.DeleteFunc(r.Headers, e.namesSchema)
	}
	data, err := t.Encode(format)
	if err != nil {
		return nil, fmt.Errorf("the %s is not %s: %w", e.part, format, err)
	}
	return data, nil
}

func (e *encoder) namesSchema(h record.Header) bool { return h.Key == e.header }

func (e *encoder) bySchema(ctx context.Context, t codec.Typed, isCopy bool, r *record.Record) ([]byte, error) {
	w := wish{part: e.part, subject: e.subject, chosen: e.schema.Value(), original: t.Schema, isCopy: isCopy}
	w.options.Natural = true
	w.options.Message = cmp.Or(e.message.Value(), t.Message)
	w.options.InHeader = slices.ContainsFunc(r.Headers, e.namesSchema)
	found, err := e.schemas.encoder(ctx, w)
	if err != nil {
		return nil, fmt.Errorf("the %s needs a schema: %s", e.part, client.ExplainRegistry(err))
	}
	hasRaw, err := e.schemas.hasRaw(ctx, found, t, e.inRecord(e.topic, t.Raw, r.Headers))
	if err != nil {
		return nil, fmt.Errorf("the member %s_raw cannot be read: %s", e.part, client.ExplainRegistry(err))
	}
	if hasRaw && w.options.Message == t.Message {
		return t.Raw, nil
	}
	data, header, err := found.encode(t)
	if err != nil {
		return nil, fmt.Errorf("the %s does not fit %s: %v", e.part, found.name, err)
	}
	if header != nil {
		r.Headers = append(slices.DeleteFunc(r.Headers, e.namesSchema), record.Header{Key: e.header, Value: header})
	}
	return data, nil
}
