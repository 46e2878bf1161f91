package record

import (
	"bytes"
	"encoding/binary"
	"io"

	"github.com/golang/snappy"
	"github.com/klauspost/compress/s2"
)

// Java clients write snappy with the framing of the xerial library: a header of 16 bytes, then
// blocks with their compressed length. librdkafka and others write a single block without framing.
// This package reads both and writes the framing.
var xerialMagic = []byte{0x82, 'S', 'N', 'A', 'P', 'P', 'Y', 0}

const (
	xerialHeaderSize = 16
	xerialBlockSize  = 32 << 10 // default of SnappyOutputStream
)

// snappyReader decompresses one block at a time. In snappy, three bytes of input expand to at most
// 64 bytes. So the reader refuses a block that claims to grow more than 22-fold, before it
// allocates memory.
type snappyReader struct {
	framed bool
	src    []byte
	block  []byte
	unread []byte

	// strict refuses the extensions of S2, a superset of snappy, because Java consumers cannot
	// decode them. It is set only for batches that arrive from producers. Batches in a log must
	// stay readable, and older releases may have stored S2.
	strict bool
}

func (s *snappyReader) open(payload []byte) error {
	*s = snappyReader{src: payload, block: s.block}
	if len(payload) >= xerialHeaderSize && bytes.HasPrefix(payload, xerialMagic) {
		// The magic is followed by the version and the oldest compatible version. Like the xerial
		// library, refuse only versions below 1.
		if version := int32(binary.BigEndian.Uint32(payload[8:])); version < 1 {
			return corruptf("snappy framing of version %d", version)
		}
		s.framed, s.src = true, payload[xerialHeaderSize:]
	}
	return nil
}

func (s *snappyReader) Read(p []byte) (int, error) {
	for len(s.unread) == 0 {
		if err := s.nextBlock(); err != nil {
			return 0, err
		}
	}
	n := copy(p, s.unread)
	s.unread = s.unread[n:]
	return n, nil
}

func (s *snappyReader) nextBlock() error {
	if len(s.src) == 0 {
		return io.EOF
	}
	block := s.src
	if s.framed {
		// Streams of several writers may follow each other, each with its own header.
		if bytes.HasPrefix(s.src, xerialMagic) && len(s.src) >= xerialHeaderSize {
			s.src = s.src[xerialHeaderSize:]
			return nil
		}
		if len(s.src) < 4 {
			return corruptf("snappy framing ends inside a block length")
		}
		n := int64(int32(binary.BigEndian.Uint32(s.src)))
		if n <= 0 || n > int64(len(s.src)-4) { // Java cannot read an empty block
			return corruptf("snappy block of %d bytes, but only %d are left", n, len(s.src)-4)
		}
		block, s.src = s.src[4:4+n], s.src[4+n:]
	} else {
		s.src = nil
	}
	size, err := s2.DecodedLen(block)
	if err != nil {
		return err
	}
	if int64(size) > 22*int64(len(block))+64 {
		return corruptf("snappy block of %d bytes claims %d", len(block), size)
	}
	if cap(s.block) < size {
		s.block = make([]byte, size)
	}
	decode := s2.Decode
	if s.strict {
		decode = snappy.Decode
	}
	s.unread, err = decode(s.block[:cap(s.block)], block)
	return err
}

func (s *snappyReader) forget() {
	s.src, s.unread = nil, nil
	if cap(s.block) > scratchKeepSize {
		s.block = nil
	}
}

// appendXerial encodes src like SnappyOutputStream.
func appendXerial(dst, src []byte) []byte {
	dst = append(dst, xerialMagic...)
	dst = binary.BigEndian.AppendUint32(dst, 1)
	dst = binary.BigEndian.AppendUint32(dst, 1)
	for len(src) > 0 {
		n := min(len(src), xerialBlockSize)
		at := len(dst)
		// EncodeSnappy needs a destination of the maximum length.
		room := s2.MaxEncodedLen(n)
		dst = append(dst, make([]byte, 4+room)...)
		block := s2.EncodeSnappy(dst[at+4:], src[:n])
		binary.BigEndian.PutUint32(dst[at:], uint32(len(block)))
		dst = dst[:at+4+len(block)]
		src = src[n:]
	}
	return dst
}
