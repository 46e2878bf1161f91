package codec

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Encodings are the formats in which a user can write a key or value.
func Encodings() []string {
	return slices.Concat([]string{"text", "JSON", "schema"}, Numbers(), []string{"UUID", "hex", "base64"})
}

// Typed is a key or value as a user has written it.
type Typed struct {
	Text []byte // Text is nil for null.
	// IsJSON means that Text is a member of a JSON line, so that a text has quotes.
	IsJSON bool
	// These are the members value_format, value_schema and value_message, or those of the key.
	Format, Schema, Message string
	// Raw is the member value_raw or key_raw, or nil. It counts only while it still means Text,
	// because somebody may have edited the line.
	Raw []byte
}

// Means reports whether Text is the same JSON as other, apart from how it is written.
func (t Typed) Means(other []byte) bool {
	a, b := jsontext.Value(t.Text).Clone(), jsontext.Value(other).Clone()
	options := []jsontext.Options{jsontext.ReorderRawObjects(true), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true)}
	return a.Format(options...) == nil && b.Format(options...) == nil && bytes.Equal(a, b)
}

// hasRawOf reports whether Raw is the data for Text in a format without a schema.
func (t Typed) hasRawOf(format string) bool {
	if t.Raw == nil || format != cmp.Or(t.Format, "text") {
		return false
	}
	if format == "text" || format == "JSON" {
		return t.Means(t.Raw)
	}
	return t.Means(appendQuoted(nil, plain(format, t.Raw).Text)) // such as a NaN with a payload
}

// Encode returns the bytes in one of the [Encodings], other than "schema".
func (t Typed) Encode(format string) (data []byte, err error) {
	if t.hasRawOf(format) {
		return t.Raw, nil
	}
	text := t.Text
	if t.IsJSON && format != "JSON" && bytes.HasPrefix(text, []byte(`"`)) {
		text, err = jsontext.AppendUnquote([]byte{}, text)
	}
	if err != nil || text == nil || format == "text" {
		return text, err
	}
	trimmed := string(bytes.TrimSpace(text))
	switch {
	case format == "JSON":
		return text, json.Unmarshal(text, new(json.RawMessage))
	case format == "hex":
		return hex.DecodeString(strings.Join(strings.Fields(trimmed), ""))
	case format == "base64":
		return base64.StdEncoding.DecodeString(trimmed)
	case format == "UUID":
		return encodeUUID(trimmed)
	case slices.Contains(Numbers(), format):
		return EncodeNumber(format, trimmed)
	}
	return nil, fmt.Errorf("only these formats can be written: %s", strings.Join(Encodings(), ", "))
}

func encodeUUID(text string) ([]byte, error) {
	data, err := hex.DecodeString(strings.ReplaceAll(text, "-", ""))
	if err != nil || len(data) != uuidBytes {
		return nil, errors.New("write it like 123e4567-e89b-42d3-a456-426614174000")
	}
	return data, nil
}
