package layout

import (
	"context"
	"fmt"
	"io"
	"slices"
	"sync"
)

// ChunkSize returns the smallest unit of records that can be downloaded, in bytes. It is 1 for a
// segment that is neither compressed nor encrypted.
func (o *Opened) ChunkSize() int64 {
	if !o.Compressed && o.sealer == nil {
		return 1
	}
	return min(o.chunks.chunkSize, o.chunks.fileSize)
}

// BufferBytes returns how much memory a Range of the segment takes while it is open.
func (o *Opened) BufferBytes() int64 {
	switch {
	case o.Compressed:
		return 2 * o.ChunkSize()
	case o.sealer != nil:
		return o.ChunkSize()
	default:
		return 0
	}
}

// Range reads a byte range of a segment's records, after decryption and decompression.
type Range struct {
	o        *Opened
	body     io.ReadCloser
	position int64 // position in the segment of the next byte that Fill returns
	end      int64

	buffers *chunkBuffers // nil if the segment is neither compressed nor encrypted
	unread  []byte        // the rest of the current chunk
}

type chunkBuffers struct {
	stored, plain []byte
}

// bufferPool lets a new Range reuse the buffers of one that was closed.
type bufferPool struct{ pool sync.Pool }

func (p *bufferPool) get() *chunkBuffers {
	if buffers, ok := p.pool.Get().(*chunkBuffers); ok {
		return buffers
	}
	return &chunkBuffers{}
}

// Records opens the byte range [from, end) of the segment's records, with one request to the store.
// Each bound must either be a multiple of BlockSize or equal the segment's size. The caller must
// close the range.
func (o *Opened) Records(ctx context.Context, from, end int64) (*Range, error) {
	if from < 0 || from >= end || end > o.Segment.Size || !o.isBlockBoundary(from) || !o.isBlockBoundary(end) {
		return nil, fmt.Errorf("the bytes %d to %d are not whole blocks of %s", from, end, o.keys.Log)
	}
	r := &Range{o: o, position: from, end: end}
	storedFrom := from
	storedEnd := end
	if o.BufferBytes() > 0 {
		r.buffers = o.bucket.buffers.get()
		storedFrom = o.chunks.storedStart(from / o.chunks.chunkSize)
		storedEnd = o.chunks.storedStart((end-1)/o.chunks.chunkSize + 1)
	}
	var err error
	r.body, err = o.bucket.store.Get(ctx, o.keys.Log, storedFrom, storedEnd-storedFrom)
	if err != nil {
		return nil, err
	}
	return r, nil
}

func (o *Opened) isBlockBoundary(position int64) bool {
	return position%BlockSize == 0 || position == o.Segment.Size
}

// Fill reads the next len(p) bytes, which must end at a multiple of BlockSize or at the end of the
// segment. It verifies the checksum of each block, if the segment has checksums. It returns how
// many bytes it has read successfully. After an error, only Close may be called.
func (r *Range) Fill(p []byte) (int, error) {
	start := r.position
	end := start + int64(len(p))
	if end > r.end || !r.o.isBlockBoundary(end) {
		return 0, fmt.Errorf("the bytes %d to %d are not whole blocks of the open range of %s", start, end, r.o.keys.Log)
	}
	good := 0
	for block := range slices.Chunk(p, BlockSize) {
		position := r.position
		if err := r.read(block); err != nil {
			return good, err
		}
		if r.o.trailer != nil && checksum(block) != r.o.trailer.blocks[position/BlockSize] {
			return good, corrupt(r.o.keys.Log, "the %d bytes of records at position %d have a wrong checksum", len(block), position)
		}
		good += len(block)
	}
	return good, nil
}

func (r *Range) read(p []byte) error {
	if r.buffers == nil {
		r.position += int64(len(p))
		return fill(r.body, r.o.keys.Log, p)
	}
	for len(p) > 0 {
		if len(r.unread) == 0 {
			if err := r.decodeChunk(); err != nil {
				return err
			}
		}
		n := copy(p, r.unread)
		p = p[n:]
		r.unread = r.unread[n:]
		r.position += int64(n)
	}
	return nil
}

// decodeChunk downloads, decrypts and decompresses the chunk that contains r.position.
func (r *Range) decodeChunk() error {
	chunks := &r.o.chunks
	key := r.o.keys.Log
	i := r.position / chunks.chunkSize
	storedSize := int(chunks.storedSize(i))
	plainSize := int(chunks.plainSize(i))

	r.buffers.stored = slices.Grow(r.buffers.stored[:0], storedSize)
	stored := r.buffers.stored[:storedSize]
	if err := fill(r.body, key, stored); err != nil {
		return err
	}
	chunk, err := r.o.sealer.open(stored)
	if err != nil {
		return corrupt(key, "chunk %d cannot be decrypted: %v", i, err)
	}
	if r.o.Compressed {
		r.buffers.plain = slices.Grow(r.buffers.plain[:0], plainSize)
		chunk, err = r.o.bucket.zstd.decompress(r.buffers.plain, chunk)
		if err != nil {
			return corrupt(key, "chunk %d cannot be decompressed: %v", i, err)
		}
	}
	if len(chunk) != plainSize {
		return corrupt(key, "chunk %d has %d bytes, not %d", i, len(chunk), plainSize)
	}
	r.unread = chunk[r.position%chunks.chunkSize:]
	return nil
}

// Close ends the download, and releases its buffers.
func (r *Range) Close() error {
	if r.buffers != nil {
		r.o.bucket.buffers.pool.Put(r.buffers)
		r.buffers = nil
		r.unread = nil
	}
	return r.body.Close()
}
