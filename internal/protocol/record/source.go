package record

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// MaxDecompressedBytes is the maximum decompressed size of a batch. It limits the work per batch.
// Memory use stays far lower, because batches are decompressed as streams, and a single record is
// limited to maxRecordBytes.
const MaxDecompressedBytes = 1 << 30

// maxRecordBytes is the maximum size of a single record in a compressed payload.
const maxRecordBytes = 256 << 20

// source reads the encoded records of a batch, either directly from the payload or through a
// decompressor. The slices that it returns are valid until the next call that may read.
type source struct {
	buf     []byte // buf[pos:] is unread
	pos     int
	codec   Codec
	dec     decompressor // nil if the payload is uncompressed; buf is then the payload itself
	scratch *[]byte      // scratch is the pooled memory behind buf, if dec is set.
	budget  int64        // number of decompressed bytes that may still be read
	eof     bool
	keep    bool // keep retains the consumed bytes in buf, for recompression.
	idle    int  // consecutive reads without data
}

const maxIdleReads = 100

func openSource(c Codec, payload []byte, limit int64) (s source, err error) {
	err = s.open(c, payload, limit)
	return s, err
}

func (s *source) open(c Codec, payload []byte, limit int64) error {
	if c == None {
		s.buf = payload
		s.eof = true
		return nil
	}
	d, err := openPayload(c, payload)
	if err != nil {
		return err
	}
	scratch := getScratch()
	*s = source{buf: (*scratch)[:0], codec: c, dec: d, scratch: scratch, budget: limit, keep: s.keep}
	return nil
}

func (s *source) close() {
	if s.dec != nil {
		closePayload(s.codec, s.dec)
		s.dec = nil
		putScratch(s.scratch)
	}
}

// fill reads until n bytes are available or the stream ends, and returns how many are available. It
// returns an error only for an invalid stream.
func (s *source) fill(n int) (int, error) {
	for len(s.buf)-s.pos < n && !s.eof {
		if err := s.read(); err != nil {
			return 0, err
		}
	}
	return len(s.buf) - s.pos, nil
}

// read enlarges the buffer if necessary, and reads once from the decompressor. The buffer doubles
// only as bytes arrive, so a forged record length cannot cause a large allocation.
func (s *source) read() error {
	if s.pos > 0 && !s.keep {
		s.buf = s.buf[:copy(s.buf, s.buf[s.pos:])]
		s.pos = 0
	}
	if len(s.buf) == cap(s.buf) {
		grown := make([]byte, 2*cap(s.buf))
		s.buf = grown[:copy(grown, s.buf)]
		*s.scratch = grown
	}
	room := s.buf[len(s.buf):cap(s.buf)]
	got, err := s.dec.Read(room)
	s.idle++
	if got > 0 || err != nil {
		s.idle = 0
	} else if s.idle == maxIdleReads {
		err = io.ErrNoProgress
	}
	s.buf = s.buf[:len(s.buf)+got]
	s.budget -= int64(got)
	if s.budget < 0 {
		return fmt.Errorf("%w: decompressed payload exceeds its limit", ErrTooLarge)
	}
	if errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
		s.eof = true
		return nil
	}
	if err != nil {
		return decompressError(s.codec, err)
	}
	return nil
}

// take returns the next n bytes.
func (s *source) take(n int) ([]byte, error) {
	if have := len(s.buf) - s.pos; have < n {
		have, err := s.fill(n)
		if err != nil {
			return nil, err
		}
		if have < n {
			return nil, invalidf("%d bytes needed, %d left", n, have)
		}
	}
	p := s.buf[s.pos : s.pos+n : s.pos+n]
	s.pos += n
	return p, nil
}

// skip skips the next n bytes.
func (s *source) skip(n int) error {
	for {
		have := min(n, len(s.buf)-s.pos)
		s.pos += have
		n -= have
		if n == 0 {
			return nil
		}
		if s.eof {
			return invalidf("%d bytes missing", n)
		}
		if err := s.read(); err != nil {
			return err
		}
	}
}

// varlong decodes a zigzag-coded number of at most limit bytes and returns its size.
func (s *source) varlong(limit int) (v int64, size int, err error) {
	if have := len(s.buf) - s.pos; have < limit && !s.eof {
		if _, err := s.fill(limit); err != nil {
			return 0, 0, err
		}
	}
	v, size = readVarlong(s.buf[s.pos:], limit)
	if size <= 0 {
		return 0, 0, invalidf("invalid variable-length number")
	}
	s.pos += size
	return v, size, nil
}

// ended reports whether all bytes were read.
func (s *source) ended() (bool, error) {
	have, err := s.fill(1)
	return have == 0, err
}

// all reads the whole stream. The result is valid until close.
func (s *source) all() ([]byte, error) {
	for !s.eof {
		if err := s.read(); err != nil {
			return nil, err
		}
	}
	return s.buf[s.pos:], nil
}

// Decompress returns the decompressed payload in new memory, or ErrTooLarge if it exceeds maxBytes.
func Decompress(c Codec, payload []byte, maxBytes int) ([]byte, error) {
	s, err := openSource(c, payload, MaxDecompressedBytes)
	if err != nil {
		return nil, err
	}
	defer s.close()
	if n, err := s.fill(maxBytes + 1); err != nil || n > maxBytes {
		return nil, cmp.Or(err, ErrTooLarge)
	}
	return bytes.Clone(s.buf), nil
}

// nextLength returns the length field of the next record without consuming it.
func (s *source) nextLength() (int64, error) {
	_, err := s.fill(maxVarint)
	length, _ := binary.Varint(s.buf[s.pos:])
	return length, err
}
