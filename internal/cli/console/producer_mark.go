package console

import (
	"bytes"
	"fmt"
	"io"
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
