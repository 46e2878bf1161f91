package wire

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/bits"
)

// The errors of a FrameReader for invalid input from the peer.
var (
	// ErrFrameSize means that the length of a frame is negative or above the limit.
	ErrFrameSize = errors.New("invalid frame size")
	// ErrFrameTruncated means that the connection ended inside a frame.
	ErrFrameTruncated = errors.New("connection ended inside a frame")
)

// FrameSizeError is an [ErrFrameSize] that includes the invalid length. These four bytes can reveal
// that the peer speaks another protocol.
type FrameSizeError struct{ Size, Limit int }

func (e *FrameSizeError) Error() string {
	return fmt.Sprintf("%v: %d bytes, allowed are 0 to %d (socket.request.max.bytes)", ErrFrameSize, e.Size, e.Limit)
}

func (e *FrameSizeError) Unwrap() error { return ErrFrameSize }

// firstChunk is how many bytes are allocated for a frame when only its length has arrived. More
// memory is allocated only as bytes arrive. So a thousand connections that each announce 100 MB and
// send nothing cost 64 KiB each, not 100 GB.
const firstChunk = 64 << 10

// Budget limits the memory of requests. The frame reader only counts memory that it allocates, not
// what a peer announces.
type Budget interface {
	// Acquire waits until n bytes are available, and reserves them. It returns the amount to pass
	// to Release: n, or 0 if the budget does not count the memory. If Acquire fails, reading the
	// frame fails too.
	//
	// The flag is true if the frame already has a reservation and needs to grow. Even an exhausted
	// budget must let one such frame proceed. Otherwise partly read frames could wait for each
	// other for ever.
	Acquire(n int, more bool) (held int, err error)
	// Charge reserves n bytes without waiting, even if that exceeds the budget.
	Charge(n int)
	Release(n int)
}

// Frame is a request as received, without its length prefix. Bytes is valid until Release. If the
// frame is Borrowed, it is valid only until the next use of the reader.
type Frame struct {
	Bytes    []byte
	pool     *Pool // pool is nil until a frame has been read into this value.
	budget   Budget
	held     int
	borrowed bool // Bytes refers to the reader's memory
}

// Release returns the frame's buffer to the pool, and its reserved bytes to the memory budget.
// Further calls do nothing.
func (f *Frame) Release() {
	if f.Bytes != nil && !f.borrowed {
		f.pool.Put(f.Bytes)
	}
	f.Abandon()
}

// Abandon is like Release, but leaves the buffer to the garbage collector, because other code may
// still be reading it.
func (f *Frame) Abandon() {
	f.Bytes = nil
	if f.held > 0 {
		f.budget.Release(f.held)
		f.held = 0
	}
}

// Own copies f.Bytes out of the FrameReader's buffer, if they point into it. The frame then stays
// valid while further frames are read.
func (f *Frame) Own() {
	if f.borrowed {
		b := f.pool.Get(len(f.Bytes))
		copy(b, f.Bytes)
		f.Bytes, f.borrowed = b, false
	}
}

// Borrowed reports whether f.Bytes points into the FrameReader's buffer, rather than into a buffer
// that the frame owns.
func (f *Frame) Borrowed() bool { return f.borrowed }

// Charge reserves n more bytes of the memory budget, to account for the decoded request.
func (f *Frame) Charge(n int) {
	if f.held > 0 && n > 0 {
		f.budget.Charge(n)
		f.held += n
	}
}

// PooledReader is a connection that waits for bytes before it allocates a buffer. So an idle
// connection needs no memory.
type PooledReader interface {
	// ReadPooled reads once into a new buffer, and returns how many bytes were read. If n is 0, it
	// keeps no buffer.
	ReadPooled(Buffers) (buf []byte, n int, err error)
}

// FrameReader reads the frames of one connection. Only one goroutine may use it.
type FrameReader struct {
	// FewSizes rounds the buffer sizes of large frames up to powers of two. Set it if frame sizes
	// vary widely, as they do for a follower. Without it the pool has four times as many size
	// classes, and idle buffers would collect in each.
	FewSizes bool
	// Far enables read-ahead buffers of up to 1 MB for large frames, if the connection is a
	// [PooledReader]. These buffers are not charged to the budget. A caller that sets Far must call
	// Close.
	Far bool

	r      io.Reader
	pooled PooledReader // r, if it implements PooledReader
	pool   *Pool
	budget Budget
	buf    []byte // bytes read ahead are in buf[pos:end]; nil if there are none
	pos    int
	end    int
	last   int // length of the previous frame
	// trusted is the size up to which a frame's buffer is allocated before its bytes arrive. It
	// grows to the largest complete frame that this peer has sent.
	trusted int
}

// NewFrameReader returns a reader of frames. budget may be nil.
func NewFrameReader(r io.Reader, pool *Pool, budget Budget) *FrameReader {
	fr := &FrameReader{r: r, pool: pool, budget: budget, trusted: firstChunk}
	fr.pooled, _ = r.(PooledReader)
	return fr
}

// Wait waits until at least one byte of the next frame has arrived.
func (fr *FrameReader) Wait() error {
	for fr.pos == fr.end {
		if err := fr.more(); err != nil {
			return err
		}
	}
	return nil
}

// Whole reports whether the next frame is completely in memory, so that reading it does not block.
func (fr *FrameReader) Whole() bool {
	size, ok := fr.size()
	return ok && size >= 0 && size <= fr.end-fr.pos-4
}

// PeekSize waits for the length of the next frame, and returns it unchecked. It returns 0 if
// reading fails, and leaves the error to Next.
func (fr *FrameReader) PeekSize() int {
	fr.Peek(0)
	size, _ := fr.size()
	return size
}

// Peek waits for the first n bytes of the next frame, which must be at most 256 and at most its
// length. They are valid until the next use of the reader. Peek returns nil if reading fails, and
// leaves the error to Next.
func (fr *FrameReader) Peek(n int) []byte {
	for fr.end-fr.pos < 4+n {
		if fr.more() != nil {
			return nil
		}
	}
	return fr.buf[fr.pos+4:][:n]
}

// size returns the length of the next frame if its four bytes have arrived.
func (fr *FrameReader) size() (n int, ok bool) {
	if fr.end-fr.pos < 4 {
		return 0, false
	}
	return int(int32(binary.BigEndian.Uint32(fr.buf[fr.pos:]))), true
}

// Read returns the next frame of at most limit bytes, in its own memory. io.EOF means that the peer
// closed the connection between two frames.
func (fr *FrameReader) Read(limit int) (*Frame, error) {
	f := new(Frame)
	if err := fr.Next(f, limit); err != nil {
		return nil, err
	}
	f.Own()
	return f, nil
}

// Next reads the next frame into f, which must be empty. If the frame is small or already buffered,
// f.Bytes points into the reader's buffer, and is valid only until the next use of the reader.
func (fr *FrameReader) Next(f *Frame, limit int) error {
	for fr.end-fr.pos < 4 {
		if err := fr.more(); err != nil {
			if n := fr.end - fr.pos; n > 0 && errors.Is(err, io.EOF) {
				return fmt.Errorf("%w: %d of 4 bytes of the length", ErrFrameTruncated, n)
			}
			return err
		}
	}
	size, _ := fr.size()
	if size < 0 || size > limit {
		return &FrameSizeError{Size: size, Limit: limit}
	}
	fr.pos += 4
	*f = Frame{pool: fr.pool, budget: fr.budget}
	var err error
	// Leave the frame in the read-ahead buffer if it has arrived completely, or if the buffer is
	// small and the frame fits. Otherwise give the frame its own buffer, so that a large read-ahead
	// buffer is not held while waiting for the rest.
	if size <= fr.end-fr.pos || size <= len(fr.buf) && len(fr.buf) <= readAhead {
		err = fr.borrow(f, size)
	} else {
		err = fr.fill(f, size)
	}
	if err != nil {
		f.Release()
		return err
	}
	fr.trusted = max(fr.trusted, size)
	fr.last = size
	return nil
}

// more reads more bytes from the connection into the buffer. It first moves the unconsumed bytes to
// the front of the buffer, or takes a new buffer if there are none.
func (fr *FrameReader) more() error {
	if fr.pos == fr.end && fr.buf != nil {
		fr.Return(fr.buf)
		fr.buf = nil
	}
	if fr.buf == nil {
		fr.pos, fr.end = 0, 0
		if fr.pooled != nil {
			var err error
			fr.buf, fr.end, err = fr.pooled.ReadPooled(fr)
			return err
		}
		fr.buf = fr.Take()
	} else if fr.pos > 0 {
		fr.end = copy(fr.buf, fr.buf[fr.pos:fr.end])
		fr.pos = 0
	}
	n, err := fr.r.Read(fr.buf[fr.end:])
	fr.end += n
	if n > 0 {
		return nil // the next read returns the error again
	}
	return err
}

// borrow reads a frame into the reader's own buffer, and points f at it. The frame must fit into
// that buffer.
func (fr *FrameReader) borrow(f *Frame, size int) error {
	for fr.end-fr.pos < size {
		if err := fr.more(); err != nil {
			return truncated(err, fr.end-fr.pos, size)
		}
	}
	if err := f.acquire(size); err != nil {
		return err
	}
	f.Bytes, f.borrowed = fr.buf[fr.pos:fr.pos+size:fr.pos+size], true
	fr.pos += size
	return nil
}

// fill reads a frame that has not arrived completely into a separate buffer. The announced size may
// be false, so the buffer is at first limited to fr.trusted bytes, or to the bytes already
// received. It grows eightfold whenever it is full.
func (fr *FrameReader) fill(f *Frame, size int) error {
	next := min(size, max(fr.trusted, fr.end-fr.pos))
	if err := f.acquire(next); err != nil {
		return err
	}
	f.Bytes = fr.get(next)
	have := copy(f.Bytes, fr.buf[fr.pos:fr.end])
	fr.pos = fr.end
	if fr.buf != nil {
		fr.Return(fr.buf)
		fr.buf = nil
	}
	fr.pos, fr.end = 0, 0
	for {
		n, err := io.ReadFull(fr.r, f.Bytes[have:])
		have += n
		if err != nil {
			return truncated(err, have, size)
		}
		if have == size {
			return nil
		}
		// The buffer must grow. Reserve memory budget for the whole frame, and not just for the
		// next size. A frame thus waits for the budget at most twice: for its first buffer, and
		// here. In this second wait it has priority over new frames.
		if err := f.acquire(size); err != nil {
			return err
		}
		next = min(size, next*8)
		grown := fr.get(next)
		copy(grown, f.Bytes)
		fr.pool.Put(f.Bytes)
		f.Bytes = grown
	}
}

func truncated(err error, have, size int) error {
	if errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.EOF) {
		return fmt.Errorf("%w: %d of %d bytes", ErrFrameTruncated, have, size)
	}
	return err
}

// acquire raises the frame's reservation in the memory budget to n bytes.
func (f *Frame) acquire(n int) error {
	if f.budget == nil || n <= f.held {
		return nil
	}
	held, err := f.budget.Acquire(n-f.held, f.held > 0)
	f.held += held
	return err
}

// get returns a pooled buffer of n bytes for a frame that needs its own memory.
func (fr *FrameReader) get(n int) []byte {
	if fr.FewSizes && n > 1 && n <= maxClass {
		return fr.pool.Get(1 << bits.Len(uint(n-1)))[:n]
	}
	return fr.pool.Get(n)
}
