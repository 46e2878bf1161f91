package wire

import "math/bits"

// A FrameReader reads ahead, so that it gets many frames with one system call, and the server can
// answer them with one write. It sizes its buffer according to the previous frame. A buffer that is
// larger than readAhead is called a far buffer.
const (
	// readAhead is the buffer size for small frames.
	readAhead = 16 << 10
	// shortAhead is the read-ahead size if the next frame is probably so large that it needs a
	// separate buffer. It is small, because the bytes read ahead must be copied into that buffer.
	shortAhead = 1 << 10

	// farFrames is the number of frames that a large read-ahead buffer should hold.
	farFrames = 8
	// farAhead is the maximum size of one read-ahead buffer.
	farAhead = 1 << 20
	// allFarAhead limits the total size of the large read-ahead buffers of a Pool, because many
	// readers may hold theirs while they wait for a slow disk.
	allFarAhead = 16 << 20
)

// Buffers lends read buffers to a [PooledReader].
type Buffers interface {
	Take() []byte
	Return([]byte)
}

// Take implements [Buffers].
func (fr *FrameReader) Take() []byte {
	if want := farFrames * fr.last; fr.Far && fr.pooled != nil && want > readAhead && fr.last < farAhead/2 {
		size := min(1<<bits.Len(uint(want-1)), farAhead)
		if fr.pool.far.Add(int64(size)) <= allFarAhead {
			return fr.pool.Get(size)
		}
		fr.pool.far.Add(-int64(size))
	}
	if fr.last > readAhead {
		return fr.pool.Get(shortAhead)
	}
	return fr.pool.Get(readAhead)
}

// Return implements [Buffers].
func (fr *FrameReader) Return(buf []byte) {
	fr.uncount(buf)
	fr.pool.Put(buf)
}

func (fr *FrameReader) uncount(buf []byte) {
	if len(buf) > readAhead {
		fr.pool.far.Add(-int64(len(buf)))
	}
}

// Close releases the reader's share of the limit on large read-ahead buffers. It does not return
// the buffer to the pool, so borrowed frames stay valid.
func (fr *FrameReader) Close() {
	fr.uncount(fr.buf)
	fr.buf, fr.pos, fr.end = nil, 0, 0
}
