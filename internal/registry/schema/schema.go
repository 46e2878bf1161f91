package schema

// Type is a schema format, as named by "schemaType" in the REST API.
type Type string

// The supported schema formats.
const (
	Avro     Type = "AVRO"
	JSON     Type = "JSON"
	Protobuf Type = "PROTOBUF"
)

// Source is the complete input of a parser. Parsers never open a file or a URL.
type Source struct {
	Text string
	// Imports are the schemas that Text refers to, directly or indirectly. Each import occurs once,
	// after the imports that it depends on.
	Imports []Import
	// Stored is true if a registry has accepted the text before, perhaps under laxer rules. The
	// parser then tolerates defects where possible, such as an invalid default.
	Stored bool
	// Meter, if not nil, receives the cost of parsing, even if parsing fails. Each parse needs a
	// new Meter.
	Meter *Meter
}

// Import is a referenced schema. Name is how other schemas refer to it: an Avro full name, a
// Protobuf import path or a JSON Schema $ref.
type Import struct {
	Name string
	Text string
}

// Parsed is a valid schema. It is immutable, and safe for concurrent use.
type Parsed interface {
	Type() Type
	// Name returns the full name of the Avro record or of the first Protobuf message, or the title
	// of a JSON Schema. It may be empty.
	Name() string
	// Text returns the form that the registry stores. Equal schemas have equal texts, and parsing
	// the result gives the same Text again.
	Text() string
	// Normalized is like Text, but returns the form that is stored for a request with
	// normalize=true.
	Normalized() (string, error)
	// Formatted returns the schema in a format that the query parameter "format" names. ok is false
	// if this schema type does not support the format.
	Formatted(format string) (text string, ok bool, err error)

	// Incompatibilities returns the reasons why this schema cannot read all data written with
	// writer, which must have the same Type. Each message names the field concerned. The only
	// possible error is ErrTooCostly.
	Incompatibilities(writer Parsed, c Comparison) ([]string, error)

	// Tags returns the records and fields that have tags.
	Tags() []Tagged
	// WithTags is like Text, but adds and removes tags. It fails if a path names no record or field
	// of the schema.
	WithTags(add, remove []Tagged) (string, error)

	// Decode converts the data of a record to one line of JSON, as Confluent's console consumers
	// print it. indexes selects a message of a Protobuf schema; if it is empty, the first message
	// is used.
	Decode(data []byte, indexes []int) (json []byte, err error)
	// Encode converts JSON to the data of a record, and fails if the JSON does not match the
	// schema.
	//
	// For Protobuf, the message argument names the message type, and defaults to the first in the
	// schema. The indexes result is that type's position in the schema. It is nil for Avro and JSON
	// Schema.
	Encode(json []byte, message string) (data []byte, indexes []int, err error)

	// DecodeNatural is like Decode, but returns natural JSON, with values as people write them:
	// a decimal is an exact number, a date is "2024-01-31", and the value of a union names its
	// branch only where the value alone would be ambiguous.
	DecodeNatural(data []byte, indexes []int) (json []byte, err error)
	// EncodeNatural is like Encode, but reads natural JSON. It is the inverse of DecodeNatural.
	EncodeNatural(json []byte, message string) (data []byte, indexes []int, err error)
}

// Comparison contains the options for a compatibility check.
type Comparison struct {
	// Reader and Writer are the labels of the two schemas in messages: "new" and "old", or the
	// reverse.
	Reader, Writer string
	// Lenient is true if the config has compatibilityPolicy=LENIENT.
	Lenient bool
	Budget  *Budget
}

// Tagged is a record or a field with its tags (confluent:tags).
type Tagged struct {
	Path    string // entityPath in the REST API
	IsField bool   // true for entityType sr_field, false for sr_record
	Tags    []string
}
