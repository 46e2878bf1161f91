package input

import (
	"bufio"
	"encoding/binary"
	"io"

	"golang.org/x/text/encoding/unicode"
)

// AsUTF8 returns a reader that drops a byte-order mark, and converts UTF-16 to UTF-8. Use it only
// for input that is meant to be text.
func AsUTF8(in io.Reader) io.Reader { return &utf8Reader{in: bufio.NewReader(in)} }

type utf8Reader struct {
	in   *bufio.Reader
	text io.Reader
}

func (r *utf8Reader) Read(p []byte) (n int, err error) {
	if r.text == nil {
		r.text, err = decoding(r.in)
		if err != nil {
			return 0, err
		}
	}
	return r.text.Read(p)
}

// decoding waits only for the first character, so that a user can type the input.
func decoding(in *bufio.Reader) (io.Reader, error) {
	first, err := in.Peek(1)
	if err != nil {
		return nil, err
	}
	wanted := in.Buffered()
	if first[0] >= 0xef {
		wanted = max(wanted, len("\ufeff"))
	}
	head, _ := in.Peek(wanted) // The next read meets the end of the input again.
	order, unmarked := byteOrder(head)
	// Binary data may have a zero in its first two bytes too. So without a mark, the second
	// character must look like UTF-16 as well.
	second, _ := byteOrder(head[min(2, len(head)):])
	if len(unmarked) == len(head) && second != order {
		return in, nil
	}
	_, err = in.Discard(len(head) - len(unmarked))
	switch order {
	case binary.LittleEndian:
		return unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM).NewDecoder().Reader(in), err
	case binary.BigEndian:
		return unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM).NewDecoder().Reader(in), err
	}
	return in, err
}
