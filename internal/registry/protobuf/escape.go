package protobuf

import (
	"fmt"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// escapedCharacters lists the characters that are escaped in a string literal, and escapeLetters
// the character after the backslash for each.
const (
	escapedCharacters = "\a\b\f\n\r\t\v\\'\""
	escapeLetters     = `abfnrtv\'"`
)

// dialect selects how literals are read and printed.
type dialect uint8

const (
	// asConfluent applies to proto2, proto3 and all descriptors, whose ids depend on the text that
	// Confluent's registry stores. The number 010 is ten, a numeric escape is a code point, \u is
	// the letter u, and control characters are printed as they are.
	asConfluent dialect = iota
	// asProtoc applies to a text that declares an edition. Confluent's registry stores no such
	// text, so the stored text can mean exactly what the original means to protoc.
	asProtoc
)

// appendUnescaped appends the content of a string literal with its escapes decoded.
func (d dialect) appendUnescaped(out []byte, text string) []byte {
	for {
		plain, escape, _ := strings.Cut(text, `\`)
		out = append(out, plain...)
		if escape == "" {
			return out
		}
		character, size := unescape(escape)
		switch codePoint, length := unescapeUnicode(escape); {
		case d == asConfluent || escape[0] >= utf8.RuneSelf:
			out = utf8.AppendRune(out, character)
		case length > 0:
			out = utf8.AppendRune(out, codePoint)
			size = length
		default:
			out = append(out, byte(character))
		}
		text = escape[size:]
	}
}

// unescapeUnicode decodes uXXXX, a pair of such surrogates, or UXXXXXXXX at the start of text. size
// is 0 if text begins with none of them.
func unescapeUnicode(text string) (character rune, size int) {
	character, size = hexAfter("u", 4, text)
	if size == 0 {
		return hexAfter("U", 8, text)
	}
	low, more := hexAfter(`\u`, 4, text[size:])
	if pair := utf16.DecodeRune(character, low); pair != utf8.RuneError {
		return pair, size + more
	}
	return character, size
}

func hexAfter(prefix string, digits int, text string) (n rune, size int) {
	rest, ok := strings.CutPrefix(text, prefix)
	if !ok || len(rest) < digits {
		return 0, 0
	}
	parsed, err := strconv.ParseUint(rest[:digits], 16, 31)
	if err != nil {
		return 0, 0
	}
	return rune(parsed), len(prefix) + digits
}

// quote returns text as a string literal.
func (d dialect) quote(text string) string {
	out := []byte{'"'}
	isBinary := d == asProtoc && !utf8.ValidString(text)
	for _, c := range []byte(text) {
		switch i := strings.IndexByte(escapedCharacters, c); {
		case i >= 0:
			out = append(out, '\\', escapeLetters[i])
		case d == asProtoc && c < ' ', isBinary && c > '~':
			out = fmt.Appendf(out, `\%03o`, c)
		default:
			out = append(out, c)
		}
	}
	return string(append(out, '"'))
}

// bytesOf converts the default of a bytes field to bytes. In Confluent's dialect, the scanner has
// decoded escapes such as \xFF as code points, so each code point up to 0xFF becomes one byte.
func (d dialect) bytesOf(text string) []byte {
	var out []byte
	if d == asProtoc {
		return append(out, text...)
	}
	for _, r := range text {
		if r <= 0xFF {
			out = append(out, byte(r))
		} else {
			out = append(out, string(r)...)
		}
	}
	return out
}

// unescape decodes the escape sequence at the start of text, whose backslash has been removed.
func unescape(text string) (character rune, size int) {
	if i := strings.IndexByte(escapeLetters, text[0]); i >= 0 {
		return rune(escapedCharacters[i]), 1
	}
	start, base := 0, 8
	if text[0] == 'x' || text[0] == 'X' {
		start, base = 1, 16
	}
	for end := min(3, len(text)); end > start; end-- {
		if n, err := strconv.ParseUint(text[start:end], base, 16); err == nil {
			return rune(n), end
		}
	}
	return utf8.DecodeRuneInString(text)
}
