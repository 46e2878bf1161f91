package server

import (
	"bufio"
	"io"
	"sync"
	"sync/atomic"
)

// These are the sizes of the write buffers for connections such as TLS. A large buffer saves a
// sixth of the CPU time for serving a consumer. At most largeCopies of them are in use at once,
// because slow clients hold on to theirs.
const (
	smallCopy = 64 << 10
	// largeCopy is chosen so that the encrypted buffer fits into four 64 KB packets, the largest
	// that the kernel builds.
	largeCopy   = 250 << 10
	largeCopies = 16
)

// copyBuffers pools write buffers. Connections that cannot use writev and sendfile, such as TLS
// connections, copy their responses into these buffers.
type copyBuffers struct {
	small, large sync.Pool
	used         atomic.Int32
}

// get returns a buffered writer, and the pool that the caller must pass to put.
func (c *copyBuffers) get(to io.Writer) (*bufio.Writer, *sync.Pool) {
	pool, size := &c.small, smallCopy
	if c.used.Add(1) <= largeCopies {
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
	out, pool := w.copies.get(w)
	defer w.copies.put(out, pool)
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
