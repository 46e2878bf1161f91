package layout

import (
	"crypto/aes"
	"crypto/cipher"
	"errors"
	"fmt"
	"sync"

	"github.com/klauspost/compress/zstd"
)

const (
	dataKeyBytes = 32
	ivBytes      = 12
	// sealOverhead is what encryption adds to a chunk: the IV before it, and the tag behind it.
	sealOverhead = ivBytes + 16
)

// zstdCodec compresses and decompresses whole frames. The zero value is ready for use.
type zstdCodec struct {
	encoders, decoders sync.Pool
}

// compress appends one zstd frame to dst. The frame always includes its uncompressed size, which
// Aiven's plugin requires.
func (z *zstdCodec) compress(dst, plain []byte) ([]byte, error) {
	encoder, ok := z.encoders.Get().(*zstd.Encoder)
	if !ok {
		var err error
		encoder, err = zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithLowerEncoderMem(true),
			zstd.WithWindowSize(2<<20), zstd.WithSingleSegment(true))
		if err != nil {
			return nil, err
		}
	}
	defer z.encoders.Put(encoder)
	return encoder.EncodeAll(plain, dst), nil
}

// decompress appends the content of a frame to dst. It fails rather than go beyond the capacity of
// dst.
func (z *zstdCodec) decompress(dst, frame []byte) ([]byte, error) {
	decoder, ok := z.decoders.Get().(*zstd.Decoder)
	if !ok {
		var err error
		decoder, err = zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecodeAllCapLimit(true),
			zstd.WithDecoderMaxWindow(1<<31))
		if err != nil {
			return nil, err
		}
	}
	defer z.decoders.Put(decoder)
	return decoder.DecodeAll(frame, dst)
}

// sealer encrypts and decrypts the chunks and indexes of one segment with AES-256-GCM. A nil sealer
// leaves them as they are.
type sealer struct {
	random cipher.AEAD // encrypts with a random IV, which it prepends
	gcm    cipher.AEAD
	aad    []byte
}

func newSealer(dataKey, aad []byte) (*sealer, error) {
	if len(dataKey) != dataKeyBytes {
		return nil, fmt.Errorf("the data key has %d bytes, not %d", len(dataKey), dataKeyBytes)
	}
	block, err := aes.NewCipher(dataKey)
	if err != nil {
		return nil, err
	}
	random, randomErr := cipher.NewGCMWithRandomNonce(block)
	gcm, gcmErr := cipher.NewGCM(block)
	return &sealer{random: random, gcm: gcm, aad: aad}, errors.Join(randomErr, gcmErr)
}

// seal appends the encrypted form of plain to dst.
func (s *sealer) seal(dst, plain []byte) []byte {
	if s == nil {
		return append(dst, plain...)
	}
	return s.random.Seal(dst, nil, plain, s.aad)
}

// open decrypts in place.
func (s *sealer) open(stored []byte) ([]byte, error) {
	if s == nil {
		return stored, nil
	}
	if len(stored) < sealOverhead {
		return nil, errors.New("it is too short to be encrypted")
	}
	body := stored[ivBytes:]
	return s.gcm.Open(body[:0], stored[:ivBytes], body, s.aad)
}
