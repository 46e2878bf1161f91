package console

import (
	"bytes"
	"fmt"
	"io"

	"gregor/internal/base/charset"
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
		if !bytes.Equal(charset.FollowMark(p[:n]), p[:n]) {
			fmt.Fprintln(w.log, "WARN The input begins with a byte-order mark, which becomes part of the first record. "+
				"All bytes are sent as they are. Save the file as UTF-8 without a mark, or use gregor produce.")
		}
	}
	return n, err
}
