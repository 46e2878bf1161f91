package codec

import (
	"bytes"
	"errors"
	"unicode"
	"unicode/utf8"

	"gregor/internal/registry/client"
	"gregor/internal/registry/framing"
	"gregor/internal/registry/serde"

	"github.com/tidwall/gjson"
)

// Part is a decoded record key or value.
type Part struct {
	Raw    []byte
	Text   []byte // Text is the decoded text, or Raw if no decoder was used.
	Format string // Format is the one of Choices that was used, or empty.
	Used   string // Used is the display name of the decoder, or empty.
	Err    error  // Err is set if the chosen or guessed decoder failed.
	// IsGuessed is set if only the length and the look of the data have chosen Format.
	IsGuessed bool
	// MayHaveSchema is set if the data is shown as a number or UUID although it begins like data
	// with a schema id, and there is no registry that could tell.
	MayHaveSchema bool

	// The other fields are only for the format "schema".
	Schema  framing.Name
	Message string // Message is the full name of a Protobuf message.
	// IsUncertain is true if the data may also be another message than Message.
	IsUncertain bool
	// Subject and Version identify where the schema is registered, if the registry reports that.
	Subject string
	Version int
}

// MissingSchema returns the reason if the data names a schema that cannot be had or cannot be used.
// A filter that looks into such data may miss a match, so the result of a search is incomplete.
//
// It returns nil for an id that the registry does not know, and for data that does not fit its
// schema. Those are bad data, which no reader can decode.
func (p *Part) MissingSchema() error {
	_, isOfSchema := errors.AsType[schemaError](p.Err)
	isBadData := errors.Is(p.Err, serde.ErrUnfit) || errors.Is(p.Err, serde.ErrNoSchema) || client.Code(p.Err) == client.SchemaNotFound
	if isOfSchema && !isBadData {
		return p.Err
	}
	return nil
}

// OtherNumbers reads the data as the plausible numbers of its size, except for Format: any four or
// eight bytes are an integer, and some are also a float of an ordinary magnitude.
func (p *Part) OtherNumbers() (others []Part) {
	for _, format := range []string{"integer", "long", "float", "double"} {
		isInteger := format == "integer" || format == "long"
		if format != p.Format && sizeOf(format) == len(p.Raw) && (isInteger || isOrdinary(floatOf(p.Raw))) {
			other := plain(format, p.Raw)
			other.Raw = p.Raw
			others = append(others, other)
		}
	}
	return others
}

// schemaError is a failure to decode data with a schema.
type schemaError struct{ error }

func (e schemaError) Unwrap() error { return e.error }

// IsJSON reports whether Text is one JSON value.
func (p *Part) IsJSON() bool {
	switch p.Format {
	case "text", "hex", "base64", "UUID":
		return false
	}
	return isJSON(p.Text)
}

// maxDepth limits the nesting of JSON, because the check is recursive. Deeper JSON counts as text.
const maxDepth = 5000

func isJSON(text []byte) bool {
	return (len(text) <= maxDepth || depthOf(text) <= maxDepth) && gjson.ValidBytes(text) && utf8.Valid(text)
}

func depthOf(json []byte) (deepest int) {
	VisitLevels(json, func(_ byte, depth int) { deepest = max(deepest, depth) })
	return deepest
}

// VisitLevels calls visit with each opening bracket and each comma outside of strings, and with the
// depth of what follows. The JSON need not be valid.
func VisitLevels(json []byte, visit func(mark byte, depth int)) {
	depth, inString := 0, false
	for i := 0; i < len(json); i++ {
		switch c := json[i]; {
		case c == '\\':
			i++
		case c == '"':
			inString = !inString
		case inString:
		case c == '[' || c == '{':
			depth++
			visit(c, depth)
		case c == ']' || c == '}':
			depth = max(0, depth-1)
		case c == ',':
			visit(c, depth)
		}
	}
}

// IsText reports whether b is valid UTF-8 and has no control characters other than white space.
func IsText(b []byte) bool {
	for len(b) > 0 && ' ' <= b[0] && b[0] <= '~' { // Most text is printable ASCII.
		b = b[1:]
	}
	return utf8.Valid(b) && !bytes.ContainsFunc(b, func(r rune) bool { return unicode.IsControl(r) && !unicode.IsSpace(r) })
}
