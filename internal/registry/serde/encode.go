package serde

import (
	"context"
	"errors"
	"fmt"

	"gregor/internal/registry/client"
	"gregor/internal/registry/framing"
	"gregor/internal/registry/schema"
)

// EncoderOptions are the choices that a schema leaves.
type EncoderOptions struct {
	Message  string // the full name of a Protobuf message; "" is the first
	InHeader bool   // name the schema by its guid in a header, not by its id before the data
}

// Encoder writes keys or values with one schema. It is safe for concurrent use, and asks the registry nothing more.
type Encoder struct {
	options EncoderOptions
	parsed  schema.Parsed
	name    framing.Name
}

// Encoder refuses a schema with rules for writers, such as the encryption of fields.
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
	return &Encoder{o, parsed, name}, nil
}

// Encode turns a JSON document into a key or value. header is nil without InHeader.
func (e *Encoder) Encode(json []byte) (data, header []byte, err error) {
	bare, indexes, err := e.parsed.Encode(json, e.options.Message)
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
