package metadata

import (
	"encoding/base64"
	"strconv"

	"gregor/internal/base/javafloat"
)

// jsonWriter writes exactly the same JSON as Kafka's tools (Jackson's compact form): fields in the
// order of the schema, and only the escapes that JSON requires.
type jsonWriter struct {
	b     []byte
	comma bool // comma is set if the next value needs a comma before it.
}

func (w *jsonWriter) sep() {
	if w.comma {
		w.b = append(w.b, ',')
	}
	w.comma = true
}

func (w *jsonWriter) open(bracket byte) {
	w.sep()
	w.b = append(w.b, bracket)
	w.comma = false
}

func (w *jsonWriter) close(bracket byte) {
	w.b = append(w.b, bracket)
	w.comma = true
}

func (w *jsonWriter) key(k string) {
	w.sep()
	w.quote(k)
	w.b = append(w.b, ':')
	w.comma = false
}

func (w *jsonWriter) raw(s string) {
	w.sep()
	w.b = append(w.b, s...)
}

func (w *jsonWriter) string(s string)   { w.sep(); w.quote(s) }
func (w *jsonWriter) int(v int64)       { w.raw(strconv.FormatInt(v, 10)) }
func (w *jsonWriter) bool(v bool)       { w.raw(strconv.FormatBool(v)) }
func (w *jsonWriter) uuid(v UUID)       { w.string(v.String()) }
func (w *jsonWriter) float64(v float64) { w.raw(string(javafloat.AppendJSON(nil, v, 64))) }
func (w *jsonWriter) bytes(v []byte)    { w.string(base64.StdEncoding.EncodeToString(v)) }

func (w *jsonWriter) nullString(s *string) {
	if s == nil {
		w.raw("null")
		return
	}
	w.string(*s)
}

func jsonArray[T any](w *jsonWriter, items []T, item func(*jsonWriter, T)) {
	w.open('[')
	for _, v := range items {
		item(w, v)
	}
	w.close(']')
}

func jsonNullArray[T any](w *jsonWriter, items []T, item func(*jsonWriter, T)) {
	if items == nil {
		w.raw("null")
		return
	}
	jsonArray(w, items, item)
}

func (w *jsonWriter) quote(s string) {
	const hex = "0123456789ABCDEF"
	w.b = append(w.b, '"')
	for _, r := range s {
		switch {
		case r == '"' || r == '\\':
			w.b = append(w.b, '\\', byte(r))
		case r == '\n':
			w.b = append(w.b, `\n`...)
		case r == '\r':
			w.b = append(w.b, `\r`...)
		case r == '\t':
			w.b = append(w.b, `\t`...)
		case r == '\b':
			w.b = append(w.b, `\b`...)
		case r == '\f':
			w.b = append(w.b, `\f`...)
		case r < 0x20:
			w.b = append(w.b, '\\', 'u', '0', '0', hex[r>>4], hex[r&15])
		default:
			w.b = append(w.b, string(r)...)
		}
	}
	w.b = append(w.b, '"')
}
