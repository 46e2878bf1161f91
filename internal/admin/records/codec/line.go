package codec

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"encoding/json/jsontext"
	"strconv"
	"unicode/utf8"

	"gregor/internal/admin/records/scan"
	"gregor/internal/registry/serde"
)

// Line appends a record to dst as one JSON object, without a line ending. Wherever the JSON alone
// does not say which bytes it stands for, a member such as value_format or value_raw does.
func (d *Decoder) Line(dst []byte, r *scan.Record, key, value Part) []byte {
	dst = appendQuoted(append(dst, `{"topic":`...), d.topic)
	dst = strconv.AppendInt(append(dst, `,"partition":`...), int64(r.Partition), 10)
	dst = strconv.AppendInt(append(dst, `,"offset":`...), r.Offset, 10)
	dst = strconv.AppendInt(append(dst, `,"timestamp":`...), r.Timestamp, 10)
	if looksLikeOtherUnit(r.Timestamp) {
		dst = appendNote(dst, "timestamp", "_format", milliseconds)
	}
	// A key such as 42 stays text, so that all keys of a topic have one type.
	isStructured := key.Format != "" || len(key.Text) > 0 && (key.Text[0] == '{' || key.Text[0] == '[')
	dst = d.appendPart(append(dst, ','), "key", &key, isStructured, serde.Key(d.topic, key.Raw, r.Headers))
	dst = d.appendPart(append(dst, ','), "value", &value, true, serde.Value(d.topic, value.Raw, r.Headers))
	dst = append(dst, `,"headers":[`...)
	for i, h := range r.Headers {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = appendBytes(append(dst, '{'), "key", append(make([]byte, 0, 64), h.Key...))
		dst = appendBytes(append(dst, ','), "value", h.Value)
		dst = append(dst, '}')
	}
	dst = append(dst, ']')
	switch {
	case r.Aborted:
		dst = append(dst, `,"transaction":"aborted"`...)
	case r.Undecided:
		dst = append(dst, `,"transaction":"undecided"`...)
	}
	return append(dst, '}')
}

func (d *Decoder) appendPart(dst []byte, name string, p *Part, mayNest bool, in serde.Part) []byte {
	format := p.Format
	start := len(dst) + len(name) + len(`"":`)
	switch {
	case mayNest && p.IsJSON():
		text := bytes.TrimSpace(p.Text)
		dst = AppendOnOneLine(appendName(dst, name, ""), text)
		if format == "" && (text[0] == '"' || text[0] == 'n') { // It would be taken for text, or for null.
			format = "JSON"
		}
	case format == "" || format == "text" || format == "UUID" && len(p.Raw) != uuidBytes:
		return appendBytes(dst, name, p.Raw)
	default:
		dst = appendQuoted(appendName(dst, name, ""), p.Text)
	}
	isExact := d.isExact(dst[start:], p, in)
	dst = appendNote(dst, name, "_format", format)
	if format == "schema" {
		dst = appendNote(dst, name, "_schema", p.Schema.String())
		dst = appendNote(dst, name, "_message", p.Message)
	}
	if isExact {
		return dst
	}
	dst = append(appendName(append(dst, ','), name, "_raw"), '"')
	return append(base64.StdEncoding.AppendEncode(dst, p.Raw), '"')
}

// isExact reports whether the member of a line leads back to the bytes of p. It tries that, so the
// answer does not depend on whether the format was guessed rightly.
func (d *Decoder) isExact(member []byte, p *Part, in serde.Part) bool {
	switch p.Format {
	case "":
		return bytes.Equal(member, p.Raw)
	case "schema":
		return d.schemas.Reproduces(d.fetching, in, member, p.Message)
	case "internal":
		return true // It cannot be written back at all.
	}
	data, err := Typed{Text: member, IsJSON: true}.Encode(p.Format)
	return err == nil && bytes.Equal(data, p.Raw)
}

// appendBytes appends a member that is null, text or base64.
func appendBytes(dst []byte, name string, data []byte) []byte {
	dst = appendName(dst, name, "")
	switch {
	case data == nil:
		return append(dst, "null"...)
	case utf8.Valid(data) && bytes.IndexByte(data, 0) < 0:
		return appendQuoted(dst, data)
	}
	dst = base64.StdEncoding.AppendEncode(append(dst, '"'), data)
	return appendNote(append(dst, '"'), name, "_format", "base64")
}

// AppendOnOneLine appends valid JSON. It removes white space only if the JSON has several lines.
func AppendOnOneLine(dst, text []byte) []byte {
	if bytes.IndexByte(text, '\n') < 0 && bytes.IndexByte(text, '\r') < 0 {
		return append(dst, text...)
	}
	compact := bytes.NewBuffer(dst)
	_ = json.Compact(compact, text) // Only invalid JSON fails.
	return compact.Bytes()
}

func appendNote(dst []byte, name, suffix, note string) []byte {
	if note == "" {
		return dst
	}
	return appendQuoted(appendName(append(dst, ','), name, suffix), note)
}

func appendName(dst []byte, name, suffix string) []byte {
	dst = append(dst, '"')
	dst = append(dst, name...)
	dst = append(dst, suffix...)
	return append(dst, '"', ':')
}

func appendQuoted[T string | []byte](dst []byte, text T) []byte {
	dst, _ = jsontext.AppendQuote(dst, text) // The only error says that invalid UTF-8 was replaced.
	return dst
}
