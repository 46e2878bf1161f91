package input

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"gregor/internal/cli/tool"
)

// ReadText reads a text file in UTF-8 or UTF-16, with or without a byte-order mark. Lines may end
// in \n, \r\n or \r. The result is UTF-8 without a mark, with lines ending in \n.
func ReadText(path string) (string, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return "", fmt.Errorf("Unable to read file %s: %v", path, tool.Cause(err))
	}
	text, err := DecodeText(data)
	if err != nil {
		return "", FileError(path, err)
	}
	return text, nil
}

// FileError puts the file's name before a lineError.
func FileError(path string, err error) error { return fmt.Errorf("%s %w", path, err) }

// lineError is an error in one line of an input file. With FileError it reads "FILE line 3:
// message".
type lineError struct {
	line    int
	message string
}

func (e *lineError) Error() string { return fmt.Sprintf("line %d: %s", e.line, e.message) }

func LineErrorf(line int, format string, args ...any) error {
	return &lineError{line, fmt.Sprintf(format, args...)}
}

func DecodeText(data []byte) (string, error) {
	order, data := byteOrder(data)
	if order != nil {
		units := make([]uint16, len(data)/2)
		for i := range units {
			units[i] = order.Uint16(data[2*i:])
		}
		data = []byte(string(utf16.Decode(units)))
	}
	text := strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(data))
	if at := invalidUTF8(text); at >= 0 {
		return "", LineErrorf(lineAt(text, at),
			"byte 0x%X is not valid UTF-8. The file seems to be in an older encoding, like Latin-1 or Windows-1252: save it as UTF-8.",
			text[at])
	}
	return text, nil
}

// byteOrder detects UTF-16 and returns its byte order, or nil for UTF-8. It also returns data
// without any byte-order mark.
func byteOrder(data []byte) (binary.ByteOrder, []byte) {
	switch {
	case bytes.HasPrefix(data, []byte("\xef\xbb\xbf")):
		return nil, data[3:]
	case bytes.HasPrefix(data, []byte("\xff\xfe")):
		return binary.LittleEndian, data[2:]
	case bytes.HasPrefix(data, []byte("\xfe\xff")):
		return binary.BigEndian, data[2:]
	// Without a byte-order mark, detect UTF-16 by a zero byte in the first character. The input
	// files start with an ASCII character, and UTF-8 text contains no zero bytes.
	case len(data) >= 2 && data[0] != 0 && data[1] == 0:
		return binary.LittleEndian, data
	case len(data) >= 2 && data[0] == 0 && data[1] != 0:
		return binary.BigEndian, data
	}
	return nil, data
}

func invalidUTF8(text string) int {
	for i, r := range text {
		if r == utf8.RuneError {
			if _, size := utf8.DecodeRuneInString(text[i:]); size == 1 {
				return i
			}
		}
	}
	return -1
}

// lineAt returns the line number, counted from 1, of the byte offset at.
func lineAt(text string, at int) int { return 1 + strings.Count(text[:min(at, len(text))], "\n") }
