package search

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"fmt"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/tidwall/gjson"

	"gregor/internal/admin/records/codec"
)

// csvStart begins with a byte order mark, without which Excel does not read a file as UTF-8.
const csvStart = "\ufeffpartition,offset,timestamp,key,value,headers,key_format,value_format,transaction\r\n"

func appendCSV(dst []byte, decoder *codec.Decoder, d *Decoded) []byte {
	dst = fmt.Appendf(dst, "%d,%d,", d.Partition, d.Offset)
	if d.Timestamp >= 0 {
		dst = time.UnixMilli(d.Timestamp).UTC().AppendFormat(dst, "2006-01-02T15:04:05.000Z")
	}
	key, keyFormat := cellOf(&d.KeyPart)
	value, valueFormat := cellOf(&d.ValuePart)
	for _, cell := range [][]byte{key, value, headersOf(decoder, d)} {
		dst = appendCell(append(dst, ','), cell)
	}
	return fmt.Appendf(dst, ",%s,%s,%s\r\n", keyFormat, valueFormat, d.Transaction())
}

// headersOf returns the headers as the JSON export has them.
func headersOf(decoder *codec.Decoder, d *Decoded) []byte {
	if len(d.Headers) == 0 {
		return nil
	}
	return []byte(gjson.GetBytes(decoder.Line(nil, d.Record, codec.Part{}, codec.Part{}), "headers").Raw)
}

func cellOf(p *codec.Part) (text []byte, format string) {
	format = cmp.Or(p.Format, "text")
	switch {
	case p.Raw == nil:
		return nil, "null"
	case format == "text" && !codec.IsText(p.Text):
		return base64.StdEncoding.AppendEncode(nil, p.Raw), "base64"
	}
	return p.Text, format
}

// appendCell appends text as a cell. Unlike encoding/csv it always quotes, because a spreadsheet
// may also split at semicolons and tabs. Quotes do not keep a spreadsheet from converting a cell,
// but a leading apostrophe does. A text's own leading apostrophe gets one too, so a program can
// undo this.
func appendCell(dst, text []byte) []byte {
	dst = append(dst, '"')
	if !staysText(text) {
		dst = append(dst, '\'')
	}
	dst = append(dst, bytes.ReplaceAll(text, []byte(`"`), []byte(`""`))...)
	return append(dst, '"')
}

// staysText reports whether a spreadsheet leaves text alone. It accepts only known beginnings,
// because formulas, numbers, amounts, dates and errors can begin in very many ways.
func staysText(text []byte) bool {
	first, _ := utf8.DecodeRune(text)
	if !unicode.IsLetter(first) {
		return len(text) == 0 || first == '{' || first == '['
	}
	word := text[:len(text)-len(bytes.TrimLeftFunc(text, unicode.IsLetter))]
	for month := time.January; month <= time.December; month++ {
		// Such as MARCH1 and sep-2.
		if name := month.String(); len(word) >= 3 && len(word) <= len(name) && bytes.EqualFold(word, []byte(name[:len(word)])) {
			return false
		}
	}
	return !bytes.EqualFold(word, []byte("true")) && !bytes.EqualFold(word, []byte("false"))
}
