package subjects

import (
	"bytes"
	"unicode/utf8"
)

// schemaDecoder decodes the values of SCHEMA records, and reuses its buffers.
//
// A value is JSON, and consists mostly of the heavily escaped schema text. The JSON library is slow
// at unquoting this text: it would take half of the topic's loading time. So schemaDecoder unquotes
// the text itself, and leaves the other fields to the library. If a value has an unusual layout,
// the library decodes all of it.
type schemaDecoder struct {
	value      schemaValue
	text, rest []byte
}

// decode decodes a record value. The result is valid until the next call.
func (d *schemaDecoder) decode(b []byte) (*schemaValue, error) {
	d.value = schemaValue{}
	if !d.cutText(b) {
		return &d.value, decode(b, &d.value)
	}
	err := decode(d.rest, &d.value)
	d.value.Text = string(d.text)
	return &d.value, err
}

func (d *schemaDecoder) cutText(b []byte) bool {
	before, quoted, found := bytes.Cut(b, []byte(`,"schema":"`))
	if !found {
		return false
	}
	after, ok := d.unquote(quoted)
	// The search above could have matched a "schema" field of a nested object, or one that a later
	// duplicate overrides. Both are ruled out if only the "deleted" field follows.
	if !ok || string(after) != `,"deleted":false}` && string(after) != `,"deleted":true}` {
		return false
	}
	d.rest = append(append(d.rest[:0], before...), after...)
	return true
}

// unquote decodes a JSON string into d.text, and returns the bytes after the closing quote. ok is
// false if the string is invalid, or has an escape other than \n, \" and \\.
func (d *schemaDecoder) unquote(b []byte) (after []byte, ok bool) {
	text := d.text[:0]
	for i := 0; i < len(b)-1; i++ {
		c := b[i]
		switch {
		case c == '\\':
			i++
			c = b[i]
			if c == 'n' {
				c = '\n'
			} else if c != '"' && c != '\\' {
				return nil, false
			}
		case c == '"':
			d.text = text
			return b[i+1:], utf8.Valid(text)
		case c < ' ':
			return nil, false
		}
		text = append(text, c)
	}
	return nil, false
}
