package server

import (
	"bufio"
	"sync"
)

// copyBuffers join responses for connections that cannot use writev and sendfile.
var copyBuffers = sync.Pool{New: func() any { return bufio.NewWriterSize(nil, 64<<10) }}

// copyReplies writes responses to a TLS connection. Small responses and small ranges of files share their TLS records and system calls.
func (w *progressConn) copyReplies(batch []outgoing) error {
	out := copyBuffers.Get().(*bufio.Writer)
	out.Reset(w)
	defer func() {
		out.Reset(nil)
		copyBuffers.Put(out)
	}()
	for i := range batch {
		_, _ = out.Write(batch[i].head) // Flush returns the error
		for j := range batch[i].parts {
			if err := writePart(out, &batch[i].parts[j]); err != nil {
				return err
			}
		}
	}
	return out.Flush()
}
