package layout

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"gregor/internal/base/binlist"
)

// BlockSize is the number of bytes of records that one checksum of a trailer covers.
const BlockSize = 256 << 10

const (
	trailerMagic = "gregor\x00\x01"
	// maxTrailerBytes limits the size of a trailer. The block checksums of even the largest segment
	// need far less.
	maxTrailerBytes = 1 << 20
	// These limits keep the lists of producer ids and leader epochs within maxTrailerBytes.
	maxCommitted   = 100_000
	maxLaterEpochs = 10_000
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func checksum(data []byte) uint32 { return crc32.Checksum(data, castagnoli) }

// trailer contains the checksums of a remote segment. gregor stores segments in the format of
// Aiven's tiered storage plugin, which has no checksums for the manifest or the indexes. A batch's
// own checksum does not cover its offset, leader epoch or partition.
//
// The trailer follows the last index. The plugin never sees it, because the plugin reads only the
// byte ranges that the manifest lists. After trailerMagic come these big-endian values:
//   - the CRC-32C of the manifest's segment description, of each index, and of each block of
//     records;
//   - optionally two lists, each preceded by its length: 64-bit producer ids and 32-bit leader
//     epochs. Segments of release 0.3.0 lack them, and later releases may add more;
//   - the CRC-32C of all preceding values.
//
// In an encrypted segment the values are encrypted too, because checksums reveal information about
// the plain text.
type trailer struct {
	facts   uint32
	indexes [indexCount]uint32
	blocks  []uint32
	// committed lists the producer ids whose transactions are open at the end of the segment, and
	// were committed later.
	committed []int64
	// laterEpochs lists the leader epochs that came after this segment in the uploading broker's
	// log.
	laterEpochs []int32
}

// factsChecksum returns a checksum of the manifest fields that describe the segment, such as its
// offsets, size and leader epochs. It omits the encrypted data key, so that a tool can replace that
// key. It omits the positions of chunks and indexes, which are verified when the data is read.
func factsChecksum(m *Manifest) uint32 {
	s := m.Segment
	text := fmt.Appendf(nil, "%s %d %d %d %t", segmentPath(s), s.Last, s.MaxTimestamp, s.Size, s.TxnIndexEmpty)
	for _, e := range s.Epochs {
		text = fmt.Appendf(text, " %d:%d", e.Epoch, e.Start)
	}
	return checksum(text)
}

func (t *trailer) appendTo(dst []byte, s *sealer) []byte {
	values := binary.BigEndian.AppendUint32(nil, t.facts)
	for _, sum := range append(t.indexes[:], t.blocks...) {
		values = binary.BigEndian.AppendUint32(values, sum)
	}
	if len(t.committed)+len(t.laterEpochs) > 0 {
		values = binlist.Append(binlist.Append(values, t.committed), t.laterEpochs)
	}
	values = binary.BigEndian.AppendUint32(values, checksum(values))
	return s.seal(append(dst, trailerMagic...), values)
}

func decodeTrailer(data []byte, s *sealer, recordBytes int64) (*trailer, error) {
	stored, found := bytes.CutPrefix(data, []byte(trailerMagic))
	if !found {
		return nil, errors.New("unknown bytes follow the indexes")
	}
	values, err := s.open(stored)
	if err != nil {
		return nil, fmt.Errorf("its checksums cannot be decrypted: %w", err)
	}
	blocks := int((recordBytes + BlockSize - 1) / BlockSize)
	end := len(values) - 4
	if end < 4*(1+int(indexCount)+blocks) || checksum(values[:end]) != binary.BigEndian.Uint32(values[end:]) {
		return nil, errors.New("its checksums are damaged")
	}
	values = values[:end]
	next := func() uint32 {
		value := binary.BigEndian.Uint32(values)
		values = values[4:]
		return value
	}
	t := &trailer{facts: next(), blocks: make([]uint32, blocks)}
	for i := range t.indexes {
		t.indexes[i] = next()
	}
	for i := range t.blocks {
		t.blocks[i] = next()
	}
	// Two optional lists follow: producer ids, and then leader epochs. If the data ends before a
	// list, that list is empty.
	if len(values) >= 4 {
		t.committed, values, err = binlist.Cut[int64](values)
	}
	if err == nil && len(values) >= 4 {
		t.laterEpochs, _, err = binlist.Cut[int32](values)
	}
	return t, err
}

// blockSummer is a writer that computes one checksum for every BlockSize bytes.
type blockSummer struct {
	sums  []uint32
	total int64
}

func (b *blockSummer) Write(p []byte) (int, error) {
	for rest := p; len(rest) > 0; {
		filled := int(b.total % BlockSize)
		if filled == 0 {
			b.sums = append(b.sums, 0)
		}
		n := min(len(rest), BlockSize-filled)
		sum := &b.sums[len(b.sums)-1]
		*sum = crc32.Update(*sum, castagnoli, rest[:n])
		b.total += int64(n)
		rest = rest[n:]
	}
	return len(p), nil
}
