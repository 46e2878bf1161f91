package serde

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"

	"gregor/internal/registry/client"
	"gregor/internal/registry/framing"
	"gregor/internal/registry/schema"
)

// EncoderOptions configure an Encoder.
type EncoderOptions struct {
	Message  string // the full name of a Protobuf message; defaults to the first message
	InHeader bool   // write the guid to a header instead of prefixing the data with the id
	Natural  bool   // read values as people write them; see schema.Parsed.EncodeNatural
	// Warnings, if not nil, gets one line about the first value that its writer may have meant
	// otherwise. Natural JSON has no such values.
	Warnings io.Writer
}

// Encoder encodes keys or values with one schema. It is safe for concurrent use, and sends no
// requests to the registry.
type Encoder struct {
	options EncoderOptions
	parsed  schema.Parsed
	name    framing.Name
	warned  sync.Once
}

// Encoder returns an Encoder for v. It refuses a schema with rules that writers must execute, such
// as field encryption.
func (s *Serde) Encoder(ctx context.Context, v client.Version, o EncoderOptions) (*Encoder, error) {
	if err := CheckWritable(v.Schema); err != nil {
		return nil, err
	}
	parsed, err := s.Parse(ctx, v.Subject, v.Schema)
	if err != nil {
		return nil, fmt.Errorf("schema %d: %w", v.ID, err)
	}
	name := framing.Name{ID: v.ID}
	if o.InHeader {
		name, err = framing.ParseName(v.GUID)
		if err != nil {
			return nil, errors.New("this registry gives its schemas no guids, so a header cannot name one")
		}
	}
	return &Encoder{options: o, parsed: parsed, name: name}, nil
}

// Encode converts a JSON document to a record key or value. If EncoderOptions.InHeader is set,
// header is the value of the record header that identifies the schema; otherwise it is nil.
func (e *Encoder) Encode(json []byte) (data, header []byte, err error) {
	bare, indexes, err := e.encodeBare(json)
	if err != nil {
		return nil, nil, err
	}
	frame := framing.Append(nil, e.name)
	if e.parsed.Type() == schema.Protobuf {
		frame = framing.AppendIndexes(frame, indexes)
	}
	if !e.options.InHeader {
		return append(frame, bare...), nil, nil
	}
	if bare == nil { // an empty message must not become a tombstone
		bare = []byte{}
	}
	return bare, frame, nil
}

// Reproduces reports whether encoding natural JSON, with the id of the schema that p names, gives
// exactly the data of p. That is not so for unknown fields of Protobuf, white space in JSON, or any
// encoding that is valid but not the usual one. A schema that a header names never counts.
func (s *Serde) Reproduces(ctx context.Context, p Part, json []byte, message string) bool {
	name, _, isFramed := framing.Cut(p.Data)
	if !isFramed || name.IsGUID || p.Header != nil {
		return false
	}
	found := s.find(ctx, cacheKey{s.owner, name, p.Subject})
	if found.err != nil {
		return false
	}
	e := Encoder{options: EncoderOptions{Message: message, Natural: true}, parsed: found.parsed, name: name}
	data, _, err := e.Encode(json)
	return err == nil && bytes.Equal(data, p.Data)
}

// warningEncoder is a schema whose usual JSON has values that people misread.
type warningEncoder interface {
	EncodeWithWarning(json []byte) (data []byte, warning string, err error)
}

func (e *Encoder) encodeBare(json []byte) (data []byte, indexes []int, err error) {
	if e.options.Natural {
		return e.parsed.EncodeNatural(json, e.options.Message)
	}
	parsed, warns := e.parsed.(warningEncoder)
	if !warns || e.options.Warnings == nil {
		return e.parsed.Encode(json, e.options.Message)
	}
	data, warning, err := parsed.EncodeWithWarning(json)
	if warning != "" && err == nil {
		e.warned.Do(func() { fmt.Fprintf(e.options.Warnings, "WARN %s.\n", warning) })
	}
	return data, nil, err
}
