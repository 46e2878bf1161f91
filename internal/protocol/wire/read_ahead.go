package wire

import "math/bits"

// A reader takes many frames with one system call, and the server answers them with another. So the size of its buffer follows
// that of the last frame. A buffer above readAhead is called far: it reads far ahead.
const (
	readAhead  = 16 << 10 // for small frames
	shortAhead = 1 << 10  // before a frame that is read into its own memory: what was read ahead must be copied

	farFrames   = 8        // a far buffer has room for so many frames,
	farAhead    = 1 << 20  // but has at most so many bytes
	allFarAhead = 16 << 20 // the far buffers of a Pool together: many readers can wait for a slow disk
)

// Buffers gives a [PooledReader] its buffer.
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

// Close ends a reader that was Far. Its buffer is not used again, so borrowed frames stay valid.
func (fr *FrameReader) Close() {
	fr.uncount(fr.buf)
	fr.buf, fr.pos, fr.end = nil, 0, 0
}
