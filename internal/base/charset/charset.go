// Package charset turns the bytes of a file or a stream into text. Text is UTF-8, unless a
// byte-order mark says that it is UTF-16. No other encoding is guessed.
package charset

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/runes"
	"golang.org/x/text/transform"
)

// The reasons why bytes are not text.
var (
	ErrNotUTF8 = errors.New("not valid UTF-8")
	// ErrZeroByte is what UTF-16 without a mark, binary data and the end of a torn file give, and a
	// damaged character of UTF-16.
	ErrZeroByte = errors.New("it has a zero byte or a damaged character, so it is not text")
)

// Decode returns the text of a file. The error names the line that is not text.
func Decode(data []byte) (string, error) {
	text, _ := io.ReadAll(NewReader(bytes.NewReader(data))) // The library replaces, and does not fail.
	if at, err := firstFault(text); err != nil {
		before := bytes.ReplaceAll(text[:at], []byte("\r\n"), []byte("\n"))
		line := 1 + bytes.Count(before, []byte("\n")) + bytes.Count(before, []byte("\r"))
		return "", fmt.Errorf("line %d: %w; save the file as UTF-8", line, err)
	}
	return string(text), nil
}

// Check returns an error unless a line from [NewReader] is text.
func Check(line []byte) error {
	_, err := firstFault(line)
	return err
}

// firstFault prefers a zero byte to invalid UTF-8, so that ErrNotUTF8 means text in another
// encoding.
func firstFault(text []byte) (at int, err error) {
	if at := bytes.IndexByte(text, 0); at >= 0 {
		return at, ErrZeroByte
	}
	if utf8.Valid(text) {
		return 0, nil
	}
	for {
		r, size := utf8.DecodeRune(text[at:])
		if r == utf8.RuneError && size == 1 {
			return at, fmt.Errorf("byte 0x%X is %w, and may be Latin-1 or Windows-1252", text[at], ErrNotUTF8)
		}
		at += size
	}
}

// FollowMark removes a byte-order mark, and converts what it marks as UTF-16 to UTF-8. It leaves
// all other bytes as they are. It is for formats that have a rule of their own for invalid UTF-8.
func FollowMark(data []byte) []byte {
	if len(data) == 0 || data[0] < utf8.RuneSelf {
		return data
	}
	text, _, _ := transform.Bytes(unicode.BOMOverride(transform.Nop), data) // The library replaces, and does not fail.
	return text
}

// NewReader is [FollowMark] for a stream. The caller must [Check] each line.
func NewReader(in io.Reader) io.Reader { return &reader{in: bufio.NewReaderSize(in, 64<<10)} }

type reader struct {
	in   *bufio.Reader
	text io.Reader // text is nil before the first byte.
}

// Read uses the library only if it must, because the library waits for three bytes, and would hold
// back a first line that is shorter.
func (r *reader) Read(p []byte) (int, error) {
	if r.text == nil {
		first, err := r.in.Peek(1)
		if err != nil {
			return 0, err
		}
		r.text = r.in
		if first[0] >= utf8.RuneSelf {
			r.text = transform.NewReader(r.text, unicode.BOMOverride(transform.Nop))
		}
		if first[0] >= 0xFE { // UTF-8 never has these bytes.
			r.text = transform.NewReader(r.text, runes.Map(zeroIfDamaged))
		}
	}
	return r.text.Read(p)
}

// zeroIfDamaged makes [Check] refuse what the library has put in place of a damaged character.
func zeroIfDamaged(r rune) rune {
	if r == utf8.RuneError {
		return 0
	}
	return r
}
