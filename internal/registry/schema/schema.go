package schema

// Type is a format, by its name in the REST API.
type Type string

// The formats.
const (
	Avro     Type = "AVRO"
	JSON     Type = "JSON"
	Protobuf Type = "PROTOBUF"
)

// Source is all that a parser may read. It never opens a file or a URL.
type Source struct {
	Text string
	// Imports are the schemas that Text refers to, directly or through others. Each name occurs once, after those that it needs.
	Imports []Import
	// Stored says that a registry has accepted the text before, perhaps under laxer rules. The parser then overlooks what it can,
	// such as a wrong default.
	Stored bool
	// Meter is nil, or a new one that tells the caller what parsing has cost, also if it fails.
	Meter *Meter
}

// Import is a schema under the name by which another refers to it: an Avro full name, an import path or a $ref.
type Import struct {
	Name string
	Text string
}

// Parsed is a valid schema. It is immutable, and safe for concurrent use.
type Parsed interface {
	Type() Type
	// Name is the full name of the record or of the first message, or the title. It may be empty.
	Name() string
	// Text is the form that the registry stores. Equal schemas have equal texts, and parsing it gives the same Text again.
	Text() string
	// Normalized is the Text that normalize=true stores.
	Normalized() (string, error)
	// Formatted answers the parameter format. ok is false if this type has no such format.
	Formatted(format string) (text string, ok bool, err error)

	// Incompatibilities says why this schema cannot read all data of writer, which has the same Type. Each sentence names its field.
	// The error is ErrTooCostly.
	Incompatibilities(writer Parsed, c Comparison) ([]string, error)

	// Tags returns the tags in the text.
	Tags() []Tagged
	// WithTags returns the Text with other tags. An entity that the schema lacks is an error.
	WithTags(add, remove []Tagged) (string, error)

	// Decode turns the data of a record into one line of JSON, as Confluent's console consumers print it. indexes choose a message of
	// a Protobuf schema; none is the first.
	Decode(data []byte, indexes []int) (json []byte, err error)
	// Encode is the reverse, and refuses a document that does not fit the schema. message names a message of a Protobuf schema; "" is
	// the first. indexes is nil for the other types.
	Encode(json []byte, message string) (data []byte, indexes []int, err error)
}

// Comparison is how two schemas are compared.
type Comparison struct {
	// Reader and Writer are the words for the two schemas in the sentences: "new" and "old", or the reverse.
	Reader, Writer string
	// Lenient is compatibilityPolicy=LENIENT.
	Lenient bool
	Budget  *Budget
}

// Tagged is a record or a field with its tags (confluent:tags).
type Tagged struct {
	Path    string // entityPath in the REST API
	IsField bool   // sr_field, and otherwise sr_record
	Tags    []string
}
