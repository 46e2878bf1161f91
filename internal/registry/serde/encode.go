package serde

import (
	"context"
	"errors"
	"fmt"

	"gregor/internal/registry/client"
	"gregor/internal/registry/framing"
	"gregor/internal/registry/schema"
)

// EncoderOptions configure an Encoder.
type EncoderOptions struct {
	Message  string // the full name of a Protobuf message; defaults to the first message
	InHeader bool   // write the guid to a header instead of prefixing the data with the id
	Natural  bool   // read values as people write them; see schema.Parsed.EncodeNatural
}

// Encoder encodes keys or values with one schema. It is safe for concurrent use, and sends no
// requests to the registry.
type Encoder struct {
	options EncoderOptions
	parsed  schema.Parsed
	name    framing.Name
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
	return &Encoder{o, parsed, name}, nil
}

// Encode converts a JSON document to a record key or value. If EncoderOptions.InHeader is set,
// header is the value of the record header that identifies the schema; otherwise it is nil.
func (e *Encoder) Encode(json []byte) (data, header []byte, err error) {
	encode := e.parsed.Encode
	if e.options.Natural {
		encode = e.parsed.EncodeNatural
	}
	bare, indexes, err := encode(json, e.options.Message)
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
