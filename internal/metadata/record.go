package metadata

import (
	"encoding/binary"
	"fmt"

	"gregor/internal/metadata/codec"
)

// Record is a record of the metadata log.
type Record interface {
	// Type returns the number of the record type, which Kafka's record schemas call apiKey.
	Type() int16
	// TypeName returns the name of the type in Kafka's tools, such as "REGISTER_BROKER_RECORD".
	TypeName() string
	// MaxVersion returns the newest version of the type. Versions start at 0.
	MaxVersion() int16
	// AppendTo appends the record's body to b, encoded in the given version. It omits fields that
	// the version does not have.
	AppendTo(b []byte, version int16) []byte
	// ReadFrom decodes a body into the record. It returns ErrBadRecord for invalid data and does
	// not keep b.
	ReadFrom(b []byte, version int16) error
	// appendJSON writes the body like Kafka's JSON converters.
	appendJSON(w *jsonWriter, version int16)
}

// Versioned pairs a record with the version of its encoding, like Kafka's ApiMessageAndVersion.
type Versioned struct {
	Record  Record
	Version int16
}

// ErrBadRecord is wrapped by all decoding errors.
var ErrBadRecord = codec.ErrBadRecord

// frameVersion is the version of the header that precedes each metadata record (KIP-631). No other
// version is supported.
const frameVersion = 1

// Append appends the record to b, encoded as a value in the metadata log. The encoding is three
// varints (frame version, record type and record version), followed by the body.
func (v Versioned) Append(b []byte) []byte {
	b = binary.AppendUvarint(b, frameVersion)
	b = binary.AppendUvarint(b, uint64(v.Record.Type()))
	b = binary.AppendUvarint(b, uint64(v.Version))
	return v.Record.AppendTo(b, v.Version)
}

// Parse decodes the result of Append. An unknown type or version is an error: if this node skipped
// a record, its state would differ from that of the others.
func Parse(value []byte) (Versioned, error) {
	d := codec.Decoder{B: value}
	frame, kind, version := d.Uvarint(), d.Uvarint(), d.Uvarint()
	if d.Err != nil {
		return Versioned{}, fmt.Errorf("cannot decode the frame: %w", d.Err)
	}
	if frame != frameVersion {
		return Versioned{}, fmt.Errorf("%w: unsupported frame version %d, want %d", ErrBadRecord, frame, frameVersion)
	}
	if kind > 0x7fff {
		return Versioned{}, fmt.Errorf("%w: unknown record type %d", ErrBadRecord, kind)
	}
	r := NewRecord(int16(kind))
	if r == nil {
		return Versioned{}, fmt.Errorf("%w: unknown record type %d", ErrBadRecord, kind)
	}
	if version > int(r.MaxVersion()) {
		return Versioned{}, fmt.Errorf("%w: unsupported %s version %d, the newest supported one is %d",
			ErrBadRecord, r.TypeName(), version, r.MaxVersion())
	}
	if err := r.ReadFrom(d.B, int16(version)); err != nil {
		return Versioned{}, fmt.Errorf("cannot decode %s version %d: %w", r.TypeName(), version, err)
	}
	return Versioned{r, int16(version)}, nil
}

// JSON formats a record like kafka-dump-log --cluster-metadata-decoder:
// {"type":...,"version":...,"data":...}.
func (v Versioned) JSON() string {
	var w jsonWriter
	w.open('{')
	w.key("type")
	w.string(v.Record.TypeName())
	w.key("version")
	w.int(int64(v.Version))
	w.key("data")
	v.Record.appendJSON(&w, v.Version)
	w.close('}')
	return string(w.b)
}

func (v Versioned) String() string { return v.JSON() }
