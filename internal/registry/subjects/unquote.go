package subjects

import (
	"bytes"
	"unicode/utf8"
)

// schemaDecoder decodes the values of SCHEMA records, and reuses its buffers.
//
// Most of such a value is the text of the schema, in which every fifth byte is an escape. The JSON library spends half of the time of a load
// on that. So the usual text is cut out and unquoted here, and the library gets the rest, and everything that is unusual.
type schemaDecoder struct {
	value      schemaValue
	text, rest []byte
}

// decode returns a value that is valid until the next call.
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
	// With this ending the field is one of the outermost object, and the last of its name.
	if !ok || string(after) != `,"deleted":false}` && string(after) != `,"deleted":true}` {
		return false
	}
	d.rest = append(append(d.rest[:0], before...), after...)
	return true
}

// unquote reads up to the closing quote. It gives up at a rare escape.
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
