package server

import (
	"bufio"
	"io"
	"sync"
	"sync/atomic"

	"gregor/internal/protocol/wire"
)

// These are the sizes of the write buffers. A large buffer saves a sixth of the CPU time for
// serving a consumer over TLS. At most largeCopies of them are in use at once, because slow clients
// hold on to theirs. A connection has at most one buffer, and only while it writes.
const (
	smallCopy = 64 << 10
	// largeCopy is chosen so that the encrypted buffer fits into four 64 KB packets, the largest
	// that the kernel builds.
	largeCopy   = 250 << 10
	largeCopies = 16
)

// copyBuffers pools write buffers. Connections that cannot use writev and sendfile, such as TLS
// connections, copy their responses into these buffers. The others copy only small ranges.
type copyBuffers struct {
	small, large sync.Pool
	used         atomic.Int32
}

// get returns a buffered writer for the given number of bytes, and the pool that the caller must
// pass to put. A pool keeps a buffer for each processor, so only a large write gets a large buffer.
func (c *copyBuffers) get(to io.Writer, bytes int) (*bufio.Writer, *sync.Pool) {
	pool, size := &c.small, smallCopy
	if c.used.Add(1) <= largeCopies && bytes > smallCopy {
		pool, size = &c.large, largeCopy
	}
	out, ok := pool.Get().(*bufio.Writer)
	if !ok {
		out = bufio.NewWriterSize(nil, size)
	}
	out.Reset(to)
	return out, pool
}

func (c *copyBuffers) put(out *bufio.Writer, pool *sync.Pool) {
	out.Reset(nil)
	pool.Put(out)
	c.used.Add(-1)
}

// copyReplies writes responses to a TLS connection. It collects small responses and small parts of
// segment files in a buffer, so that they need fewer TLS records and system calls.
func (w *progressConn) copyReplies(batch []outgoing) error {
	bytes := 0
	for i := range batch {
		bytes += sizeOf(batch[i].head, batch[i].parts)
	}
	out, pool := w.copies.get(w, bytes)
	defer w.copies.put(out, pool)
	for i := range batch {
		if err := copyResponse(out, batch[i].head, batch[i].parts); err != nil {
			return err
		}
	}
	return out.Flush()
}

func sizeOf(encoded []byte, parts []wire.Part) int {
	size := len(encoded)
	for i := range parts {
		size += parts[i].Range.Len() + len(parts[i].After)
	}
	return size
}

// copyResponse writes encoded bytes, and then each of the parts. The caller must flush out.
func copyResponse(out *bufio.Writer, encoded []byte, parts []wire.Part) error {
	_, _ = out.Write(encoded) // Flush returns the error
	for i := range parts {
		if err := copyRange(out, parts[i].Range); err != nil {
			return err
		}
		_, _ = out.Write(parts[i].After)
	}
	return nil
}

// copyRange reads a range directly into the buffer of out.
func copyRange(out *bufio.Writer, r wire.Range) error {
	if r.Len() > out.Size() && r.InMemory() {
		return writeRange(out, r) // most of the bytes bypass the buffer
	}
	for at := 0; at < r.Len(); {
		if out.Available() == 0 {
			if err := out.Flush(); err != nil {
				return err
			}
		}
		room := out.AvailableBuffer()[:min(out.Available(), r.Len()-at)]
		n, err := r.ReadAt(room, int64(at))
		at += n
		if n < len(room) {
			return shortRange(r, int64(at), err)
		}
		if _, err := out.Write(room); err != nil {
			return err
		}
	}
	return nil
}
