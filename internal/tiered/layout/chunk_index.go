package layout

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/bits"
	"slices"
)

// maxChunkListBytes limits the uncompressed list of chunk sizes in a manifest, as in Aiven's
// plugin.
const maxChunkListBytes = 10 << 20

// chunkIndex maps chunks to their byte positions in the .log object.
type chunkIndex struct {
	chunkSize int64 // bytes in each chunk except the last, before compression and encryption
	fileSize  int64 // total bytes of records
	overhead  int64 // bytes that encryption adds to each chunk
	// ends contains the end position of each compressed chunk in the object. It is nil if the
	// chunks are not compressed.
	ends []int64
}

func (c *chunkIndex) count() int64 { return (c.fileSize + c.chunkSize - 1) / c.chunkSize }

// plainSize returns the bytes of records in chunk i.
func (c *chunkIndex) plainSize(i int64) int64 { return min(c.chunkSize, c.fileSize-i*c.chunkSize) }

// storedStart returns the position of chunk i in the object. If i is the number of chunks, it
// returns the object's size.
func (c *chunkIndex) storedStart(i int64) int64 {
	switch {
	case i == 0:
		return 0
	case c.ends != nil:
		return c.ends[i-1]
	default:
		return min(i*c.chunkSize, c.fileSize) + i*c.overhead
	}
}

func (c *chunkIndex) storedSize(i int64) int64 { return c.storedStart(i+1) - c.storedStart(i) }

type chunkIndexJSON struct {
	Type            string `json:"type"`
	ChunkSize       int32  `json:"originalChunkSize"`
	FileSize        int32  `json:"originalFileSize"`
	StoredSize      int64  `json:"transformedChunkSize,omitempty"`
	FinalStoredSize int64  `json:"finalTransformedChunkSize,omitempty"`
	StoredSizes     []byte `json:"transformedChunks,omitempty"`
}

func (c *chunkIndex) toJSON(z *zstdCodec) (chunkIndexJSON, error) {
	j := chunkIndexJSON{ChunkSize: int32(c.chunkSize), FileSize: int32(c.fileSize)}
	if c.ends == nil {
		j.Type = "fixed"
		j.StoredSize = c.chunkSize + c.overhead
		j.FinalStoredSize = c.storedSize(c.count() - 1)
		return j, nil
	}
	sizes := make([]int64, len(c.ends))
	for i := range sizes {
		sizes[i] = c.storedSize(int64(i))
	}
	list := encodeSizes(sizes)
	if len(list) > maxChunkListBytes {
		return j, fmt.Errorf("a manifest cannot list %d compressed chunks; use a larger chunk size than %d", len(sizes), c.chunkSize)
	}
	j.Type = "variable"
	var err error
	j.StoredSizes, err = z.compress(nil, list)
	return j, err
}

func (j chunkIndexJSON) decode(z *zstdCodec, compressed, encrypted bool) (chunkIndex, error) {
	c := chunkIndex{chunkSize: int64(j.ChunkSize), fileSize: int64(j.FileSize)}
	if c.chunkSize <= 0 || c.fileSize <= 0 {
		return c, fmt.Errorf("it cannot have %d bytes of records in chunks of %d", c.fileSize, c.chunkSize)
	}
	if encrypted {
		c.overhead = sealOverhead
	}
	switch {
	case j.Type == "fixed" && !compressed:
		if j.StoredSize != c.chunkSize+c.overhead || j.FinalStoredSize != c.storedSize(c.count()-1) {
			return c, errors.New("the sizes of its chunks do not fit the size of the records")
		}
		return c, nil
	case j.Type == "variable" && compressed:
		err := c.setEnds(z, j.StoredSizes)
		return c, err
	default:
		return c, fmt.Errorf("a chunk index of type %.20q does not go with compression=%t", j.Type, compressed)
	}
}

func (c *chunkIndex) setEnds(z *zstdCodec, frame []byte) error {
	const fixedBytes, maxWidth = 13, 4
	list, err := z.decompress(make([]byte, 0, min(fixedBytes+maxWidth*c.count(), maxChunkListBytes)), frame)
	if err != nil {
		return fmt.Errorf("its list of chunks cannot be decompressed: %w", err)
	}
	sizes, ok := decodeSizes(list)
	if !ok || int64(len(sizes)) != c.count() {
		return fmt.Errorf("its list of chunks does not have %d sizes", c.count())
	}
	var end int64
	for i, size := range sizes {
		// Readers allocate this many bytes, so reject implausible sizes. The limit exceeds the
		// worst-case expansion of zstd.
		plain := c.plainSize(int64(i))
		if size <= c.overhead || size > plain+plain/64+1024 {
			return fmt.Errorf("its chunk %d cannot take %d bytes for %d", i, size, plain)
		}
		end += size
		sizes[i] = end
	}
	c.ends = sizes
	return nil
}

// encodeSizes encodes chunk sizes in the format of Aiven's tiered storage plugin:
//   - uint32: the number of chunks
//   - uint32: the base, which is the smallest size apart from the last chunk
//   - byte: the width of each of the following values, in bytes
//   - for each chunk but the last: its size minus the base
//   - uint32: the size of the last chunk
//
// If there is only one chunk, the base and the width are omitted.
func encodeSizes(sizes []int64) []byte {
	out := binary.BigEndian.AppendUint32(nil, uint32(len(sizes)))
	others := sizes[:len(sizes)-1]
	if len(others) > 0 {
		base := slices.Min(others)
		width := max(1, (bits.Len64(uint64(slices.Max(others)-base))+7)/8)
		out = binary.BigEndian.AppendUint32(out, uint32(base))
		out = append(out, byte(width))
		for _, size := range others {
			for i := width - 1; i >= 0; i-- {
				out = append(out, byte((size-base)>>(8*i)))
			}
		}
	}
	return binary.BigEndian.AppendUint32(out, uint32(sizes[len(others)]))
}

func decodeSizes(list []byte) (sizes []int64, ok bool) {
	if len(list) < 8 {
		return nil, false
	}
	count := int64(binary.BigEndian.Uint32(list))
	last := int64(binary.BigEndian.Uint32(list[len(list)-4:]))
	middle := list[4 : len(list)-4]
	if count == 1 {
		return []int64{last}, len(middle) == 0
	}
	if count == 0 || count > math.MaxInt32 || len(middle) < 5 {
		return nil, false
	}
	base := int64(binary.BigEndian.Uint32(middle))
	width := int(middle[4])
	values := middle[5:]
	if width < 1 || width > 4 || int64(len(values)) != (count-1)*int64(width) {
		return nil, false
	}
	sizes = make([]int64, 0, count)
	for value := range slices.Chunk(values, width) {
		var above int64
		for _, b := range value {
			above = above<<8 | int64(b)
		}
		sizes = append(sizes, base+above)
	}
	return append(sizes, last), true
}
