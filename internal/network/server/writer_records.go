package server

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"gregor/internal/protocol/wire"
)

// copiedRange is the size up to which a range is copied into a buffer together with its neighbours.
// For a smaller range, the system calls around sendfile cost more than the copy.
const copiedRange = 32 << 10

func isLarge(p wire.Part) bool { return p.Range.Len() > copiedRange }

// sendRecords writes a Fetch response to a socket. Large ranges leave with sendfile. Everything
// between two of them is collected, and leaves with one write for each full buffer.
func (w *progressConn) sendRecords(encoded []byte, parts []wire.Part) error {
	large := slices.IndexFunc(parts, isLarge)
	if large >= 0 {
		// Each system call would end with a packet that is not full. The last one would often carry
		// only the three bytes that end the response.
		w.cork.set(w.raw, true)
		defer w.cork.set(w.raw, false)
	}
	for large >= 0 {
		if err := w.sendCopied(encoded, parts[:large]); err != nil {
			return err
		}
		if err := writeRange(w, parts[large].Range); err != nil {
			return err
		}
		encoded, parts = parts[large].After, parts[large+1:]
		large = slices.IndexFunc(parts, isLarge)
	}
	return w.sendCopied(encoded, parts)
}

// sendCopied writes encoded bytes, and then the parts through a buffer. It gives the buffer back
// before it returns, so a client that is slow to read a large range holds none.
func (w *progressConn) sendCopied(encoded []byte, parts []wire.Part) error {
	if len(parts) == 0 {
		_, err := w.Write(encoded)
		return err
	}
	out, pool := w.copies.get(w, sizeOf(encoded, parts))
	defer w.copies.put(out, pool)
	if err := copyResponse(out, encoded, parts); err != nil {
		return err
	}
	return out.Flush()
}

// writeRange lets a range write itself, which it does with sendfile if w is a socket.
func writeRange(w io.Writer, r wire.Range) error {
	n, err := r.WriteTo(w)
	if err == nil && n != int64(r.Len()) {
		return shortRange(r, n, nil)
	}
	return err
}

// shortRange returns the error for a range that has ended after n bytes, as after a truncation.
func shortRange(r wire.Range, n int64, cause error) error {
	if cause == nil || errors.Is(cause, io.EOF) {
		cause = io.ErrUnexpectedEOF
	}
	return fmt.Errorf("range of a file gave %d of %d bytes: %w", n, r.Len(), cause)
}
