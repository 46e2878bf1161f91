package properties

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// ErrEncoding is returned for a file that is not text or has an unsupported encoding.
var ErrEncoding = errors.New("unsupported character encoding")

// Decode converts a text file to UTF-8. A byte-order mark gives the encoding; UTF-16 without one is
// recognized by its zero bytes. Anything that is not valid UTF-8 is read as ISO 8859-1, which Java
// uses for all files.
func Decode(data []byte) (string, error) {
	if rest, ok := bytes.CutPrefix(data, []byte("\xef\xbb\xbf")); ok {
		data = rest
	} else if order, rest := utf16Order(data); order != nil {
		return decodeUTF16(rest, order)
	}
	if at := bytes.IndexByte(data, 0); at >= 0 {
		return "", fmt.Errorf("line %d: %w: it has a zero byte; save the file as UTF-8, or restore it if it is damaged",
			1+bytes.Count(data[:at], []byte("\n")), ErrEncoding)
	}
	if utf8.Valid(data) {
		return string(data), nil
	}
	return DecodeLatin1(data), nil
}

// DecodeLatin1 converts ISO 8859-1 text to UTF-8.
func DecodeLatin1[T string | []byte](text T) string {
	runes := make([]rune, len(text))
	for i := range runes {
		runes[i] = rune(text[i])
	}
	return string(runes)
}

// utf16Order returns the byte order of a UTF-16 file, and its text without the byte-order mark. It
// returns nil if the file is not UTF-16.
//
// A file without a mark is recognized by a zero byte in its first character. This works because a
// properties file begins with an ASCII character.
func utf16Order(data []byte) (binary.ByteOrder, []byte) {
	switch {
	case len(data) < 2:
		return nil, nil
	case data[0] == 0xff && data[1] == 0xfe:
		return binary.LittleEndian, data[2:]
	case data[0] == 0xfe && data[1] == 0xff:
		return binary.BigEndian, data[2:]
	case data[0] != 0 && data[1] == 0 && (len(data) < 4 || data[2] != 0):
		return binary.LittleEndian, data
	case data[0] == 0 && data[1] != 0 && (len(data) < 4 || data[2] == 0):
		return binary.BigEndian, data
	}
	return nil, nil
}

func decodeUTF16(data []byte, order binary.ByteOrder) (string, error) {
	if len(data)%2 != 0 {
		return "", fmt.Errorf("%w: it looks like UTF-16, but the last character is incomplete; save the file as UTF-8", ErrEncoding)
	}
	units := make([]uint16, len(data)/2)
	for i := range units {
		units[i] = order.Uint16(data[2*i:])
	}
	text := string(utf16.Decode(units))
	if at := strings.IndexAny(text, "\x00\ufffd"); at >= 0 {
		return "", fmt.Errorf("line %d: %w: it looks like UTF-16, but has an invalid character; save the file as UTF-8",
			1+strings.Count(text[:at], "\n"), ErrEncoding)
	}
	return text, nil
}
