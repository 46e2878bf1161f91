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
	"golang.org/x/text/transform"
)

// The reasons why bytes are not text.
var (
	ErrNotUTF8 = errors.New("not valid UTF-8")
	// ErrZeroByte is what UTF-16 without a mark, binary data and the end of a torn file give.
	ErrZeroByte = errors.New("it has a zero byte, so it is not text in UTF-8")
)

// Decode returns the text of a file. The error names the line that is not text.
func Decode(data []byte) (string, error) {
	text := FollowMark(data)
	at, err := firstFault(text)
	if err == nil && !utf8.Valid(data) { // The library has converted UTF-16, and replaced what is damaged.
		at = bytes.IndexRune(text, utf8.RuneError)
		if at >= 0 {
			err = errors.New("a character of UTF-16 is damaged")
		}
	}
	if err != nil {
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
	if !mayBeginMark(data) {
		return data
	}
	text, _, _ := transform.Bytes(unicode.BOMOverride(transform.Nop), data) // The library replaces, and does not fail.
	return text
}

func mayBeginMark(data []byte) bool { return len(data) > 0 && data[0] >= utf8.RuneSelf }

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
		if mayBeginMark(first) {
			r.text = transform.NewReader(r.in, unicode.BOMOverride(transform.Nop))
		}
	}
	return r.text.Read(p)
}
