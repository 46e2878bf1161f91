package console

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"strings"

	"gregor/internal/cli/input"
)

// bomWarner is a reader that warns if the input starts with a byte-order mark. Some editors and
// PowerShell write such a mark, and Kafka's console producer sends it as part of the first record.
type bomWarner struct {
	io.Reader
	log   io.Writer
	began bool
}

func (w *bomWarner) Read(p []byte) (int, error) {
	n, err := w.Reader.Read(p)
	if n > 0 && !w.began {
		w.began = true
		switch {
		case bytes.HasPrefix(p[:n], []byte("\xef\xbb\xbf")):
			fmt.Fprintln(w.log,
				"WARN The input begins with a byte-order mark, which becomes part of the first record. Save the file as UTF-8 without one.")
		case bytes.HasPrefix(p[:n], []byte("\xff\xfe")), bytes.HasPrefix(p[:n], []byte("\xfe\xff")):
			fmt.Fprintln(w.log,
				"WARN The input looks like UTF-16, and its bytes are sent as they are. Save the file as UTF-8 if the records are text.")
		}
	}
	return n, err
}

// bomRemover is a reader that drops a byte-order mark, and converts UTF-16 to UTF-8. Use it only
// for input that is known to be text.
type bomRemover struct {
	in, text io.Reader
}

func (r *bomRemover) Read(p []byte) (n int, err error) {
	if r.text == nil {
		r.text, err = withoutBOM(bufio.NewReader(r.in))
		if err != nil {
			return 0, err
		}
	}
	return r.text.Read(p)
}

// withoutBOM returns the input as UTF-8 without a byte-order mark. It blocks only for the first
// character, so interactive input works. UTF-16 input, which is never interactive, is read
// completely.
func withoutBOM(in *bufio.Reader) (io.Reader, error) {
	first, err := in.Peek(1)
	if err != nil {
		return nil, err
	}
	if first[0] == 0xff || first[0] == 0xfe {
		data, err := io.ReadAll(in)
		if err != nil {
			return nil, err
		}
		text, err := input.DecodeText(data)
		return strings.NewReader(text), err
	}
	if character, _, _ := in.ReadRune(); character != '\ufeff' {
		return in, in.UnreadRune()
	}
	return in, nil
}
